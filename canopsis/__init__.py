"""Canopsis collects the events of monitoring tools and turns them into alarms."""

import sys

from canopsis.compat.import_hooks import MovedModuleFinder, RenamedNameFinder

__version__ = "1.2.0"

sys.meta_path.insert(0, RenamedNameFinder())
sys.meta_path.append(MovedModuleFinder())
