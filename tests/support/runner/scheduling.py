"""Which tests share a process, and in which order the processes take them."""

import os
import random
from collections import Counter

import pytest
from xdist.scheduler import LoadScopeScheduling

from tests.support.checkout import ROOT
from tests.support.runner import durations
from tests.support.runner.sizes import source_of, stage_of


class Groups:
    """Divides the tests into groups. One process runs a whole group, in the order of its files."""

    def group_of(self, nodeid):
        stage, file = stage_of(nodeid), nodeid.partition("::")[0]
        if stage == "console" and not _has_own_site(file):
            return "console"
        if stage == "site":
            return "site"
        # These files then start one private broker and one private database between them.
        if "mark.own_server" in source_of(ROOT / file):
            return "private servers"
        return file

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items):
        """Start with the longest groups, so that no process is left working alone at the end."""
        if seed := os.environ.get("CANOPSIS_TEST_SHUFFLE"):
            _shuffle_console_tests(items, seed)
        seconds = Counter()
        for nodeid, expected in durations.estimate([item.nodeid for item in items], durations.load_recorded()).items():
            seconds[self.group_of(nodeid)] += expected
        rank = {group: place for place, (group, _) in enumerate(seconds.most_common())}
        items.sort(key=lambda item: rank[self.group_of(item.nodeid)])

    def pytest_xdist_make_scheduler(self, config, log):
        return _GroupScheduling(config, log, self.group_of)


class _GroupScheduling(LoadScopeScheduling):
    def __init__(self, config, log, group_of):
        super().__init__(config, log)
        self._group_of = group_of

    def _split_scope(self, nodeid):
        return self._group_of(nodeid)


def _shuffle_console_tests(items, seed):
    """Shuffle the console's files, and the tests within each. The scenes of the story keep their order."""

    def place_of(item):
        file = item.nodeid.partition("::")[0]
        if not file.startswith("tests/console/test_"):
            return ()
        return tuple(random.Random(seed + name).random() for name in (file, item.nodeid))

    items.sort(key=place_of)


def _has_own_site(file):
    """Return whether a file of console tests overrides the ``site`` fixture."""
    return "\ndef site(" in source_of(ROOT / file)
