"""Suggestions rest on what the engines stored, and accepting one changes what the engines do."""

from dataclasses import replace

import pytest

from canopsis.api.backend.database import MongoDatabase
from canopsis.store import suggestions
from tests.servers.store.clockwork import Clockwork
from tests.support.clocked import Clocked

HOUR = 3600


class Site(Clockwork):
    def __init__(self, database, db):
        super().__init__(db)
        self.web = Clocked(database, db, self.now)

    def fail(self, *names, seconds):
        """Let each fail 12 s after the one before, recover together, and wait until it is another day."""
        for name in names:
            self.check(2, name)
            self.wait(12)
        self.wait(seconds)
        for name in names:
            self.check(0, name)
        self.wait(31 * HOUR)

    def found(self):
        self.web.now = self.now
        return self.web.data("GET", "/suggestions", role="reader")[0]

    def accept(self, suggestion):
        for request in suggestion["requests"]:
            self.web.data(request["method"], request["path"], request["body"], "admin")
        self.wait(1)


@pytest.fixture
def site(mongodb, store):
    database = MongoDatabase(replace(mongodb.settings(), database=store.name))
    yield Site(database, store)
    database.close()


def test_an_accepted_parent_suggestion_groups_the_next_failure_and_is_not_repeated(site):
    for _ in range(7):
        site.fail("sw1", "web1", seconds=HOUR)
    [proposal] = site.found()["suggestions"]
    assert (proposal["kind"], proposal["replay"]["silenced"]) == ("parent", 7)
    site.accept(proposal)
    site.fail("sw1", "web1", seconds=HOUR)
    assert site.alarm("web1")["cause"]["name"] == "sw1"
    assert [suggestion["kind"] for suggestion in site.found()["suggestions"]] == []


def test_a_delay_suggestion_counts_saved_pages_and_its_rejection_is_remembered(site):
    for _ in range(10):
        site.fail("web1/load", seconds=60)
    rule = {"pattern": {"state": 2}, "to": ["ann@example.org"], "escalate": [{"after": 60, "to": ["bob@example.org"]}]}
    site.save("notification-rule", "critical", **rule)
    [suggestion] = site.found()["suggestions"]
    assert (suggestion["evidence"]["seconds"], suggestion["replay"]["pages_saved"]) == (
        120,
        20,
    )  # Ann and Bob, ten times

    site.web.data("PUT", f"/suggestions/{suggestion['id']}/rejection")
    site.fail("web1/load", seconds=60)
    assert site.found()["suggestions"] == []
    assert [rejected_suggestion["rejected"]["author"] for rejected_suggestion in site.found()["rejected"]] == [
        "some-operator"
    ]

    site.accept(suggestion)
    site.fail("web1/load", seconds=60)
    body = {"kind": "delay-rule", "rule": {"pattern": {"connector": "icinga"}, "problem_delay": "2m"}}
    assert site.found()["rejected"] == []
    assert site.web.data("POST", "/suggestions/replay", body)[0]["silenced"] == 11


def test_suggestions_truncate_a_long_history_and_report_where_it_starts(site, monkeypatch):
    monkeypatch.setattr(suggestions, "MAX_ALARMS", 2)
    for _ in range(3):
        site.fail("web1/load", seconds=60)
    assert (site.found()["alarms"], site.found()["since"]) == (2, site.alarms("web1/load")[1]["created"])
