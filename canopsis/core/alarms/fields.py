"""The fields of an alarm that the conditions of rules can name."""

from __future__ import annotations

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.rules.unknown_fields import field_paths

ALARM_PATHS = field_paths(Alarm)
