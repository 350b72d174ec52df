"""What clients of Alertmanager read: all open alarms, however many pages they are."""

from __future__ import annotations

import json
from typing import Any

import pytest
from api_fakes import NOW, alarm

from canopsis.api.handlers.silences import silence_of
from canopsis.core.alarms.alarm import Snoozed
from canopsis.store import alarms
from canopsis.store.alarms import AlarmQuery
from canopsis.store.mongo.query import Page


def test_a_page_of_large_alarms_that_ends_early_is_not_the_last_one(api):
    following: dict[str, tuple[str, str | None]] = {"": ("a1", "x"), "x": ("a2", "y"), "y": ("a3", None)}

    def listing(query: AlarmQuery) -> Page:
        name, after = following[query.paging.after]
        return Page(3, [whole(name)], next=after)

    api.database.answers[alarms.listing] = listing
    assert [each["fingerprint"] for each in api.get("/api/v2/alerts").json] == ["a1", "a2", "a3"]


def whole(name: str, **facts: Any) -> dict[str, Any]:
    return alarm(_id=name, entity_id=f"resource:web1/{name}", resource=name, **facts)


@pytest.fixture
def three(api):
    """Two alarms that burn, one of them snoozed, and one that is back to OK."""
    snooze = {"author": "ann", "message": "lunch", "t": NOW, "until": NOW + 600}
    found = [whole("a", state=2), whole("b", state=1, snooze=snooze), whole("c", state=0)]
    api.database.answers[alarms.listing] = lambda _query: Page(3, found)


def sent(api) -> list[dict[str, Any]]:
    """Return the events that were published."""
    decoded = [json.loads(message.body) for message in api.broker.published]
    return [event for each in decoded for event in (each if isinstance(each, list) else [each])]


SILENCE = {"matchers": [{"name": "instance", "value": "web1"}], "endsAt": "2025-06-16T15:06:40.5Z", "comment": "later"}


@pytest.mark.usefixtures("three")
class TestClients:
    def test_what_is_back_to_ok_is_no_alert(self, api):
        assert [each["labels"]["alertname"] for each in api.get("/api/v2/alerts").json] == ["a", "b"]
        groups = api.get("/api/v2/alerts/groups?silenced=false").json
        assert [(each["labels"], len(each["alerts"])) for each in groups] == [({"alertname": "a"}, 1)]
        assert api.get("/api/v2/receivers").json == [{"name": "canopsis"}]
        assert api.get("/api/v2/alerts?receiver=other").json == []
        assert len(api.get('/api/v2/alerts?filter="alertname"="a"').json) == 1

    def test_a_silence_snoozes_the_alarms_that_it_finds(self, api):
        answer = api.post("/api/v2/silences", SILENCE)
        assert answer.status_code == 200
        events = [(each["event_type"], each["resource"], each["output"]) for each in sent(api)]
        assert events == [("unsnooze", "b", "later"), ("snooze", "a", "later"), ("snooze", "b", "later")]
        assert {each["duration"] for each in sent(api) if each["event_type"] == "snooze"} == {3600 * 24}
        snooze = Snoozed("some-admin", "later", NOW, NOW + 3600 * 24)
        assert answer.json == {"silenceID": silence_of(snooze)}

    @pytest.mark.parametrize(("comment", "said"), [("later", "later (ann)"), ("", "(ann)")])
    def test_a_silence_says_who_made_it_where_that_is_not_who_asks(self, api, comment, said):
        answer = api.post("/api/v2/silences", SILENCE | {"createdBy": "ann", "comment": comment})
        assert {each["output"] for each in sent(api)} == {said}
        assert answer.json == {"silenceID": silence_of(Snoozed("some-admin", said, NOW, NOW + 3600 * 24))}

    def test_alarms_that_were_snoozed_together_are_one_silence(self, api):
        [silence] = api.get("/api/v2/silences").json
        assert (silence["createdBy"], silence["comment"]) == ("ann", "lunch")
        assert api.get(f"/api/v2/silence/{silence['id']}").json == silence
        assert api.get("/api/v2/alerts").json[1]["status"]["silencedBy"] == [silence["id"]]
        assert api.call("DELETE", f"/api/v2/silence/{silence['id']}").status_code == 200
        assert [(each["event_type"], each["resource"]) for each in sent(api)] == [("unsnooze", "b")]

    @pytest.mark.parametrize(
        ("changed", "status", "said"),
        [
            ({"endsAt": "yesterday"}, 400, "endsAt"),
            ({"matchers": [{"name": "instance", "value": "db"}]}, 404, "no firing alarm matches"),
            ({"matchers": [{"name": "instance", "value": "(", "isRegex": True}]}, 400, "filter"),
            ({"matchers": []}, 400, "matchers"),
        ],
    )
    def test_an_error_is_a_text(self, api, changed, status, said):
        answer = api.post("/api/v2/silences", SILENCE | changed)
        assert (answer.status_code, answer.mimetype) == (status, "application/json")
        assert said in answer.json


@pytest.mark.usefixtures("three")
def test_c22_the_standard_parameters_and_quoted_names_are_taken(api):
    answer = api.get('/api/v2/alerts?muted=true&unprocessed=false&receiver=can.*&filter="alertname"="a"')
    assert answer.status_code == 200
    assert [(each["fingerprint"], each["status"]["mutedBy"]) for each in answer.json] == [("a", [])]
