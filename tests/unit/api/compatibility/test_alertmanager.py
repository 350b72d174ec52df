"""The Alertmanager-compatible API for alerts and silences."""

import json
import re
from typing import Any

import msgspec
import pytest

from canopsis.api.compatibility.label_matchers import Matcher, labels_of, pattern_of, read
from canopsis.api.compatibility.snoozes import id_of
from canopsis.api.maintenance import windows
from canopsis.core.alarms.alarm import Alarm, Maintenance, SnoozeMark
from canopsis.core.matching import pattern
from canopsis.core.role import Role
from canopsis.store import alarms
from canopsis.store.access.users import AuthKey, User
from canopsis.store.maintenance.windows import current, windows_version
from tests.support.critical_alarms import BEGAN, critical_alert
from tests.unit.api.api_fakes import NOW, alarm, sha256


def store_alarms(api, documents: list[dict[str, Any]]):
    by_id = {document["_id"]: msgspec.convert(document, Alarm) for document in documents}
    api.database.answers[alarms.find_candidates] = lambda *_query, **_options: list(by_id)
    api.database.answers[alarms.list_open_revisions] = lambda _scope: dict.fromkeys(by_id)
    api.database.answers[alarms.open_in_order] = lambda alarm_ids, _fields: [by_id[key] for key in alarm_ids]


def complete_alarm(name: str, **facts: Any) -> dict[str, Any]:
    return alarm(_id=name, entity_id=f"resource:web1/{name}", resource=name, **facts)


@pytest.fixture
def three_alarms(api):
    """Two active alarms, one of them snoozed, and one that is back to OK."""
    snooze = {"author": "ann", "message": "lunch", "t": NOW, "until": NOW + 600}
    stored_alarms = [
        complete_alarm("a", state=2),
        complete_alarm("b", state=1, snooze=snooze),
        complete_alarm("c", state=0),
    ]
    store_alarms(api, stored_alarms)
    api.database.answers |= {current: lambda *_query: [], windows_version: lambda: 0, windows.get_all: lambda _ids: {}}
    api.database.roles["acting"] = Role(id="acting", rights=["alertmanager:read", "alarms:act"])
    api.database.users["bob"] = User(name="bob", roles=["acting"], authkeys=[AuthKey("main", sha256("key of bob"))])


def published_events(api) -> list[dict[str, Any]]:
    """Return the events that were published."""
    decoded = [json.loads(message.body) for message in api.broker.published]
    return [event for body in decoded for event in (body if isinstance(body, list) else [body])]


SILENCE = {"matchers": [{"name": "instance", "value": "web1"}], "endsAt": "2025-06-16T15:06:40.5Z", "comment": "later"}


@pytest.mark.usefixtures("three_alarms")
class TestClients:
    def test_recovered_alarm_is_not_listed_as_an_alert(self, api):
        assert [alert["labels"]["alertname"] for alert in api.get("/api/v2/alerts").json] == ["a", "b"]
        groups = api.get("/api/v2/alerts/groups?silenced=false").json
        assert [(group["labels"], len(group["alerts"])) for group in groups] == [({"alertname": "a"}, 1)]
        assert api.get("/api/v2/receivers").json == [{"name": "canopsis"}]
        assert api.get("/api/v2/alerts?receiver=other").json == []
        assert len(api.get('/api/v2/alerts?filter="alertname"="a"').json) == 1

    def test_silence_falls_back_to_snoozing_without_the_maintenance_window_right(self, api):
        answer = api.post("/api/v2/silences", SILENCE, "bob")
        assert answer.status_code == 200
        events = [(event["event_type"], event["resource"], event["output"]) for event in published_events(api)]
        assert events == [("unsnooze", "b", "later"), ("snooze", "a", "later"), ("snooze", "b", "later")]
        assert {event["duration"] for event in published_events(api) if event["event_type"] == "snooze"} == {3600 * 24}
        snooze = SnoozeMark("bob", "later", NOW, NOW + 3600 * 24)
        assert answer.json == {"silenceID": id_of(snooze)}

    @pytest.mark.parametrize(("comment", "expected_text"), [("later", "later (ann)"), ("", "(ann)")])
    def test_silence_records_its_creator_when_different_from_the_caller(self, api, comment, expected_text):
        answer = api.post("/api/v2/silences", SILENCE | {"createdBy": "ann", "comment": comment}, "bob")
        assert {event["output"] for event in published_events(api)} == {expected_text}
        assert answer.json == {"silenceID": id_of(SnoozeMark("bob", expected_text, NOW, NOW + 3600 * 24))}

    def test_alarms_that_were_snoozed_together_are_one_silence(self, api):
        [silence] = api.get("/api/v2/silences").json
        assert (silence["createdBy"], silence["comment"]) == ("ann", "lunch")
        assert api.get(f"/api/v2/silence/{silence['id']}").json == silence
        assert api.get("/api/v2/alerts").json[1]["status"]["silencedBy"] == [silence["id"]]
        assert api.call("DELETE", f"/api/v2/silence/{silence['id']}").status_code == 200
        assert [(event["event_type"], event["resource"]) for event in published_events(api)] == [("unsnooze", "b")]

    @pytest.mark.parametrize(
        ("changed", "status", "expected_text"),
        [
            ({"endsAt": "yesterday"}, 400, "endsAt"),
            ({"matchers": [{"name": "instance", "value": "db"}]}, 404, "no firing alarm matches"),
            ({"matchers": [{"name": "instance", "value": "(", "isRegex": True}]}, 400, "instance"),
            ({"matchers": [{"name": "instance", "value": "a)|(b", "isRegex": True}]}, 400, "instance"),
            ({"matchers": [{"name": "team", "value": "ops", "isEqual": False}]}, 400, "requires a label"),
            ({"startsAt": "soon"}, 400, "startsAt"),
            ({"startsAt": "2025-06-17T00:00:00Z"}, 400, "endsAt"),
            ({"startsAt": "2025-06-16T00:00:00Z"}, 403, "maintenance_windows:create"),
            ({"id": "unknown"}, 404, "no silence unknown"),
            ({"matchers": []}, 400, "matchers"),
        ],
    )
    def test_errors_are_returned_as_a_json_string(self, api, changed, status, expected_text):
        answer = api.post("/api/v2/silences", SILENCE | changed, "bob")
        assert (answer.status_code, answer.mimetype) == (status, "application/json")
        assert expected_text in answer.json

    def test_an_error_is_a_problem_document_for_a_client_that_asks_for_one(self, api):
        accept = {"Accept": "application/json, application/problem+json"}
        answer = api.call("POST", "/api/v2/silences", json=SILENCE | {"startsAt": "soon"}, headers=accept)
        assert (answer.mimetype, answer.json["field"]) == ("application/problem+json", "startsAt")


@pytest.mark.usefixtures("three_alarms")
def test_standard_parameters_and_quoted_label_names_are_accepted(api):
    answer = api.get('/api/v2/alerts?muted=true&unprocessed=false&receiver=can.*&filter="alertname"="a"')
    assert answer.status_code == 200
    assert [(alert["fingerprint"], alert["status"]["mutedBy"]) for alert in answer.json] == [("a", [])]


@pytest.mark.usefixtures("three_alarms")
@pytest.mark.parametrize(
    ("path", "count"),
    [
        ('alerts?receiver_matchers=name="canopsis"', 2),
        ('alerts/groups?receiver_matchers=name=~"can.*"&receiver_matchers=team="ops"', 0),
        ('receivers?receiver_matchers=name!="canopsis"', 0),
        ("silences?active=true&expired=false&pending=false", 1),
        ("silences?active=false", 0),
    ],
)
def test_lists_are_filtered_by_receiver_labels_and_by_the_state_of_a_silence(api, path, count):
    response = api.get(f"/api/v2/{path}")
    assert (response.status_code, len(response.json)) == (200, count)


def test_an_alarm_in_maintenance_is_suppressed_by_its_window(api):
    mark = {"window": "reboot", "type": "maintenance", "reason": "", "author": "", "until": None}
    store_alarms(api, [complete_alarm("a", maintenance=mark)])
    [alert] = api.get("/api/v2/alerts?active=false").json
    assert (alert["status"]["state"], alert["status"]["silencedBy"]) == ("suppressed", ["reboot"])
    assert api.get("/api/v2/alerts?silenced=false").json == []


LABELLED = [
    msgspec.convert(alarm(**facts), Alarm)
    for facts in (
        {},
        {"resource": None, "state": 1},
        {"team": "ops", "infos": {"site": "paris"}, "tags": ["team:db", "site:lyon", "severity:page"]},
        {"infos": {"team": "db", "rack": 42, "spare": True}, "tags": ["site:lyon", "team:ops", "plain"]},
        {"component": "a.b", "tags": ["team:ops", "site:a|b", "instance:web1:9100"]},
    )
]


def test_labels_prefer_alarm_fields_over_infos_and_infos_over_tags():
    label_values = [
        [labels_of(alarm).get(name) for name in ("team", "site", "rack", "severity")] for alarm in LABELLED[2:4]
    ]
    assert label_values == [["ops", "paris", None, "critical"], ["db", "lyon", "42", "critical"]]


@pytest.mark.parametrize("name", ["alertname", "instance", "severity", "team", "site", "unknown"])
def test_matcher_pattern_selects_the_alarms_whose_labels_match(name):
    texts = ["", "ops", "db", "lyon", "web1", "disk", "warning", "a|b"]
    expressions = [*texts, ".*", ".+", "^(ops|lyon)$", "^o.s$|^l.*", "(?i)^OPS", r"a\.b|a\|b", "ops|", "[^o].*", "w.*"]
    for value, is_regex in [*((text, False) for text in texts), *((expression, True) for expression in expressions)]:
        for is_equal in (True, False):
            matcher = Matcher(name, value, is_regex, is_equal)
            values = (labels_of(alarm).get(name, "") for alarm in LABELLED)
            wanted = [
                bool(re.fullmatch(value, label_value) if is_regex else label_value == value) == is_equal
                for label_value in values
            ]
            assert list(map(pattern.compile(pattern_of([matcher])), LABELLED)) == wanted, matcher
            assert read(matcher.text()) == matcher


@pytest.mark.parametrize("text", ["rack=42", 'spare="true"', 'rack=~"41|42"'])
def test_non_string_info_is_matched_by_its_label_text(text):
    assert list(filter(pattern.compile(pattern_of([read(text)])), LABELLED)) == [LABELLED[3]]


@pytest.fixture
def shared_alarm(api, three_alarms):  # noqa: ARG001 - for its users and windows
    window = Maintenance("work", "maintenance", "", "ann", None)
    alerts = [
        critical_alert("disk", labels=("job=node",), maintenance=window),
        critical_alert("lag", BEGAN + 60, state=1, labels=("job=sql",), url="https://prom.example/lag"),
    ]
    stored = complete_alarm("a", state=2, created=BEGAN, alerts=msgspec.to_builtins(alerts))
    store_alarms(api, [stored])


@pytest.mark.usefixtures("shared_alarm")
def test_each_alert_is_listed_with_its_own_labels_start_and_silence(api):
    disk, lag = api.get("/api/v2/alerts").json
    assert (disk["fingerprint"], disk["labels"]["job"], disk["status"]["silencedBy"]) == ("a", "node", ["work"])
    assert (lag["annotations"]["alarm_id"], lag["labels"]["severity"]) == ("a", "warning")
    assert (lag["startsAt"], lag["generatorURL"]) == ("2040-01-02T08:01:00.000Z", "https://prom.example/lag")
    assert api.get("/api/v2/alerts?filter=job%3Dsql").json == api.get("/api/v2/alerts?silenced=false").json == [lag]


@pytest.mark.usefixtures("shared_alarm")
def test_a_user_who_may_only_snooze_silences_only_the_matching_alert(api):
    silence = SILENCE | {"matchers": [{"name": "job", "value": "sql"}]}
    assert api.post("/api/v2/silences", silence, "bob").status_code == 200
    assert [(event["event_type"], event["alert_fingerprint"]) for event in published_events(api)] == [
        ("snooze", "probe/lag")
    ]


def test_a_matcher_can_name_a_label_with_dots_and_keeps_the_backslashes_of_its_expression():
    assert read("service.name=shop") == Matcher("service.name", "shop", False, True)
    assert read(r'instance=~"web\d+"') == Matcher("instance", r"web\d+", True, True)
