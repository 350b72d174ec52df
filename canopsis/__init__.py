"""Canopsis: events of every monitoring tool in, alarms with a life cycle out."""

import sys

from canopsis.moved_modules import OldNames

__version__ = "0.1.0"

sys.meta_path.append(OldNames())
