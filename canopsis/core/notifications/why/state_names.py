"""The notification states of a problem. Commands import them without loading the notification logic."""

from typing import Literal, get_args

StateName = Literal["waiting", "paged", "muted", "not_notified"]

STATE_NAMES: tuple[StateName, ...] = get_args(StateName)
