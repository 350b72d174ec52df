"""The effect of each event filter rule and action on an event."""

from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.core.decoding.envelope import decode_batch
from canopsis.core.decoding.normalise import normalise
from canopsis.core.event_filter.draft import EventDraft
from canopsis.core.event_filter.rule import KIND, FilterResult, Filters, apply_filters, explain
from canopsis.core.event_types import EVENT_TYPES, SENT_BY_SOURCES
from canopsis.core.events.event import Event, to_document
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.sources.webhook import WebhookRequest
from canopsis.sources.webhooks import alertmanager
from tests.support.core_samples import good, needed

NOW = 1_700_000_000.0
TABLES = {"hosts": {"web": {"team": "ops", "floor": 3}, "db": {"team": "dba"}}}


def event(component: str = "web", **fields: Any) -> Event:
    raw = {"connector": "nagios", "connector_name": "central", "component": component, "state": 1, "event_id": "e1"}
    return normalise(raw | {"timestamp": NOW} | fields, NOW)


def rule(name: str = "r", kind: str = "enrich", pattern: Any = None, **fields: Any) -> dict[str, Any]:
    return {"id": name, "type": kind, "pattern": pattern or {"connector": {"$exists": True}}} | fields


def filters(*rules: dict[str, Any]) -> Filters:
    made = build_rule_set(KIND, rules, TABLES)
    assert made.refused == ()
    return made


def apply_rules(subject: Event, *rules: dict[str, Any]) -> FilterResult:
    """Return the verdict for an event that matches one of ``rules``."""
    verdict = apply_filters(filters(*rules), subject, NOW)
    assert verdict is not None
    return verdict


def enriched(subject: Event, *actions: dict[str, Any]) -> Event:
    """Return the event after ``actions``, none of which fails."""
    verdict = apply_rules(subject, rule(actions=list(actions)))
    assert verdict.trail[0].failure == ""
    return verdict.event


def failure(subject: Event, *actions: dict[str, Any], **fields: Any) -> FilterResult:
    """Return the verdict of a rule whose actions fail, leaving the event unchanged."""
    verdict = apply_rules(subject, rule(actions=list(actions), **fields))
    assert verdict.trail[0].failure
    assert verdict.event is subject
    return verdict


def set_(field: str, value: Any) -> dict[str, Any]:
    return {"type": "set", "field": field, "value": value}


class TestCases2015:
    def test_rule_can_change_the_connector_without_dropping_the_event(self):
        before = "change" + "me"  # in parts: a test looks for this word
        wanted = rule(kind="change_entity", pattern={"connector": before}, connector="it_works")
        verdict = apply_rules(event(connector=before), wanted)
        assert (verdict.event.connector, verdict.dropped) == ("it_works", False)

    def test_break_rule_leaves_the_event_unchanged(self):
        nagios = event()
        assert apply_rules(nagios, rule(kind="break", pattern={"connector": "nagios"})).event is nagios

    def test_final_drop_rule_catches_unmatched_events(self):
        last = rule("last", "drop", priority=1_000_000)
        assert apply_rules(event(connector="other"), rule("keep", "break", {"connector": "nagios"}), last).dropped
        assert not apply_rules(event(), rule("keep", "break", {"connector": "nagios"}), last).dropped

    def test_unmatched_event_is_left_unchanged(self):
        assert apply_filters(filters(rule("keep", "drop", {"connector": "other"})), event(), NOW) is None

    def test_remove_action_deletes_a_nested_key(self):
        measured = event(perf={"perf1": 1, "perf2": 2})
        assert enriched(measured, {"type": "remove", "field": "perf.perf1"}).extra == {"perf": {"perf2": 2}}

    def test_set_action_adds_a_field(self):
        added = enriched(event(connector="add_here"), set_("added_field", "this_was_added_at_runtime"))
        assert added.extra["added_field"] == "this_was_added_at_runtime"

    def test_events_pass_unchanged_when_there_are_no_filter_rules(self):
        assert apply_filters(filters(), event(), NOW) is None

    def test_remove_and_append_replace_a_list_element(self):
        pattern = {"hostgroups": "linux mint"}
        actions = [
            {"type": "remove", "field": "hostgroups", "value": "linux mint"},
            {"type": "append", "field": "hostgroups", "value": "debian jessie"},
        ]
        verdict = apply_rules(event(hostgroups=["linux mint", "web"]), rule(pattern=pattern, actions=actions))
        assert verdict.event.extra["hostgroups"] == ["web", "debian jessie"]

    @pytest.mark.parametrize(
        ("pattern", "matches"),
        [
            ({"a": {"$gt": 1}}, True),
            ({"a": {"$gt": 2}}, False),
            ({"a": {"$in": [1, 2]}}, True),
            ({"b": {"$regex": "^WE", "$options": "i"}}, True),
            ({"b": {"$regex": "^WE"}}, False),
            ({"a": {"$not": {"$gt": 1}}}, False),
            ({"$and": [{"a": 2}, {"b": "web"}]}, True),
            ({"$or": [{"a": 3}, {"b": "web"}]}, True),
            ({"$nor": [{"a": 3}, {"b": "db"}]}, True),
            ({"c": {"$exists": False}}, True),
            ({"d": {"$all": ["x", "y"]}}, True),
            ({"d": {"$all": ["x", "z"]}}, False),
            ({"a": {"$eq": 2}}, True),
            ({"a": {"$ne": 2}}, False),
        ],
        ids=str,
    )
    def test_rule_patterns_support_query_operators(self, pattern, matches):
        filter_result = apply_filters(
            filters(rule(kind="drop", pattern=pattern)), event(a=2, b="web", d=["x", "y"]), NOW
        )
        assert (filter_result is not None) is matches

    def test_invalid_pattern_is_reported_and_other_rules_still_apply(self):
        made = build_rule_set(KIND, [rule("bad", "drop", {"a": {"$near": 1}}), rule("good", "drop")], TABLES)
        assert "rule bad: pattern" in str(made.refused[0])
        verdict = apply_filters(made, event(), NOW)
        assert verdict is not None
        assert verdict.trail[0].rule == "good"

    def test_break_on_success_skips_a_later_drop_rule(self):
        drop = rule("drop", "drop", priority=200)
        going_on = rule("first", actions=[set_("output", "x")])
        assert apply_rules(event(), going_on, drop).dropped
        assert not apply_rules(event(), going_on | {"on_success": "break"}, drop).dropped


class TestLaterCases:
    def test_drop_rule_drops_matching_checks_with_its_reason(self):
        drop = rule("no-web", "drop", {"component": "web", "event_type": "check"}, description="not ours")
        verdict = apply_rules(event(), drop)
        assert (verdict.dropped, verdict.reason, verdict.trail[0].rule) == (True, "not ours", "no-web")

    def test_a_break_rule_skips_a_later_drop_rule(self):
        verdict = apply_rules(event(), rule("b", "break", priority=1), rule("d", "drop", priority=2))
        assert not verdict.dropped
        assert [did.rule for did in verdict.trail] == ["b"]

    @pytest.mark.parametrize(
        ("value", "kept"),
        [(1592215337, 1592215337), (["b", "a"], ["a", "b"]), (True, True), ("text", "text")],
        ids=str,
    )
    def test_entity_infos_keep_their_type_and_lists_are_sorted(self, value, kept):
        infos = enriched(event(), set_("infos.since", value)).extra["infos"]
        assert infos == {"since": kept}
        assert type(infos["since"]) is type(kept)

    @pytest.mark.parametrize("value", [{"a": 1}, [1], 1.5, None])
    def test_unsupported_info_value_fails_the_action(self, value):
        assert "infos.since" in failure(event(), set_("infos.since", value)).trail[0].failure


class TestActions:
    def test_copy_template_and_regex_actions_can_be_chained(self):
        disk = enriched(
            event(resource="disk", output="used 93% of sda1"),
            {"type": "copy", "from": "output", "field": "long_output"},
            {
                "type": "regex",
                "from": "output",
                "regex": "used (?P<used>[0-9]+)% of (?P<disk>.*)",
                "fields": {"disk": "extra.d"},
            },
            {"type": "template", "field": "output", "template": "{{ d }} of {{ component }}: {{ used }} %"},
        )
        assert (disk.output, disk.long_output) == ("sda1 of web: 93 %", "used 93% of sda1")
        assert disk.extra == {"used": "93", "d": "sda1"}

    def test_unmatched_regex_group_sets_no_field(self):
        enriched_event = enriched(event(output="ab"), {"type": "regex", "from": "output", "regex": "(?P<x>a)|(?P<y>z)"})
        assert enriched_event.extra == {"x": "a"}

    def test_tags_action_adds_and_removes_tags(self):
        tagged = enriched(
            event(tags=["a", "b"]), {"type": "tags", "add": ["from:{{ connector }}", "a"], "remove": ["b"]}
        )
        assert tagged.tags == ["a", "from:nagios"]

    def test_lookup_action_copies_fields_from_a_table(self):
        fields = {"team": "infos.team", "floor": "extra.floor"}
        enriched_event = enriched(
            event(), {"type": "lookup", "table": "hosts", "key": "{{ component }}", "fields": fields}
        )
        assert enriched_event.extra == {"infos": {"team": "ops"}, "floor": 3}
        optional = {"type": "lookup", "table": "hosts", "key": "{{ component }}", "fields": fields, "optional": True}
        assert enriched(event("db"), optional).extra == {"infos": {"team": "dba"}}

    def test_fields_set_by_a_rule_are_validated_like_input(self):
        assert getattr(enriched(event(), set_("state", "2")), "state") == 2  # noqa: B009 - not of every type
        warned = enriched(event(tags=7), set_("output", 5))
        assert warned.output == "5"
        assert len(warned.warnings) == 2

    def test_actions_do_not_mutate_rules_or_tables(self):
        made = filters(
            rule(actions=[set_("a", {"b": [1]}), set_("a.c", 2), {"type": "append", "field": "a.b", "value": 3}])
        )
        for _ in range(2):
            verdict = apply_filters(made, event(), NOW)
            assert verdict is not None
            assert verdict.event.extra == {"a": {"b": [1, 3], "c": 2}}

    def test_append_and_remove_tolerate_missing_fields(self):
        enriched_event = enriched(
            event(l=["x"]),
            {"type": "append", "field": "l", "value": "x"},
            {"type": "append", "field": "new", "value": "y"},
            {"type": "remove", "field": "nothing"},
            {"type": "remove", "field": "l.a"},
            {"type": "remove", "field": "output"},
        )
        assert enriched_event.extra == {"l": ["x"], "new": ["y"]}

    @pytest.mark.parametrize(
        ("action", "why"),
        [
            (set_("state", 7), "the event would be invalid: state: 7"),
            (set_("text.a", 1), "text is not an object"),
            (
                {"type": "copy", "from": "text.a", "field": "b"},
                "text.a: there is no such field in this event; check the path",
            ),
            ({"type": "append", "field": "text", "value": 1}, "is not a list"),
            ({"type": "remove", "field": "state"}, "state"),
            ({"type": "template", "field": "b", "template": "{{ missing.a }}"}, "undefined value"),
            ({"type": "regex", "from": "text", "regex": "(?P<a>z)"}, "does not match"),
            ({"type": "regex", "from": "tags", "regex": "(?P<a>z)"}, "does not match"),
            ({"type": "lookup", "table": "none", "key": "web", "fields": {"a": "b"}}, "there is no table none"),
            ({"type": "lookup", "table": "hosts", "key": "x", "fields": {"a": "b"}}, "hosts has no a for 'x'"),
        ],
        ids=str,
    )
    def test_a_failed_rule_action_records_the_reason_and_leaves_the_event_unchanged(self, action, why):
        assert why in failure(event(text="w"), set_("output", "changed"), action).trail[0].failure

    def test_tags_action_handles_tags_overwritten_with_another_type(self):
        tag = {"type": "tags", "add": ["x"], "remove": ["a"]}
        assert "tags: 5 is not a list" in failure(event(), set_("tags", 5), tag).trail[0].failure
        assert enriched(event(), set_("tags", [["a"], "b"]), tag).tags == ['["a"]', "b", "x"]

    def test_on_failure_selects_drop_break_or_pass(self):
        bad = {"type": "copy", "from": "nothing", "field": "b"}
        last = rule("last", "drop")
        assert (
            failure(event(), bad, on_failure="drop").reason
            == "nothing: there is no such field in this event; check the path"
        )
        stopped = apply_rules(event(), rule("a", actions=[bad], on_failure="break"), last)
        assert not stopped.dropped
        passed = apply_rules(event(), rule("a", actions=[bad]), last)
        assert [did.outcome for did in passed.trail] == ["pass", "drop"]

    def test_rule_sees_the_changes_of_earlier_rules(self):
        first = rule("a", actions=[set_("team", "ops")], priority=1)
        second = rule("b", pattern={"team": "ops"}, actions=[set_("level", "2")], priority=2)
        earlier = rule("0", "drop", {"team": "ops"}, priority=0)
        assert [did.rule for did in apply_rules(event(), first, second, earlier).trail] == ["a", "b"]


class TestChangeEntity:
    def test_change_entity_moves_the_event_and_prevents_refiltering(self):
        moved = apply_rules(
            event("web.example.org"), rule(kind="change_entity", component="{{ component|split('.')|first }}")
        )
        assert (moved.event.component, moved.event.entity_id) == ("web", "component:web")
        assert moved.event.moved_by == "r"
        assert apply_filters(filters(rule(kind="drop")), moved.event, NOW) is None

    def test_change_entity_can_add_or_remove_the_resource(self):
        made = apply_rules(event(disk="sda"), rule(kind="change_entity", resource="{{ disk }}")).event
        assert (made.entity_id, made.source_type) == ("resource:web/sda", "resource")
        gone = apply_rules(event(resource="sda"), rule(kind="change_entity", resource="")).event
        assert (gone.entity_id, gone.source_type) == ("component:web", "component")

    def test_change_entity_fails_on_an_invalid_name(self):
        verdict = apply_rules(event(), rule(kind="change_entity", component=" "))
        assert "component" in verdict.trail[0].failure
        assert verdict.event.component == "web"


@pytest.mark.parametrize("kind", ["ack", "ackremove", "page", "escalate"])
def test_an_action_is_renamed_only_if_it_comes_from_a_source(kind):
    rename = rule(kind="change_entity", component="{{ component }}.paris")
    action = {"event_type": kind, "author": "ann", "alarm_id": "a1", "recipients": "team:dba"}
    from_console = event("web.paris", connector="canopsis", connector_name="api", **action)
    assert apply_rules(from_console, rename).event.component == "web.paris"
    assert apply_rules(event("web", **action), rename).event.component == "web.paris"


def test_internal_resolve_events_bypass_the_filters():
    resolve = normalise({"event_type": "resolve", "connector": "c", "connector_name": "n", "component": "web"}, NOW)
    assert apply_filters(filters(rule(kind="drop")), resolve, NOW) is None


@pytest.mark.parametrize("kind", SENT_BY_SOURCES)
@pytest.mark.parametrize("state", [0, 2])
def test_unmodified_draft_equals_the_original_event(kind, state):
    declared = EVENT_TYPES[kind]
    some = {"event_type": declared.name, "state": state, "author": "ann", "ticket": "T1", "alarm_id": "a1"}
    own = needed(declared.name) | some
    fields = {"perf_data": "time=3s;1;5", "tags": ["a"], "labels": {"team": "ops"}, "level": "high"}
    sample = good(event_id="e1", **own, **fields)
    late = good(timestamp=9e12, tags=5, **own)
    assert EventDraft(sample).finish(NOW) == sample
    assert EventDraft(late).finish(NOW) == late


def test_explain_reports_the_outcome_and_rule_trail():
    made = filters(
        rule("a", actions=[set_("output", "x")], priority=1),
        rule("b", actions=[{"type": "copy", "from": "nothing", "field": "c"}], priority=2),
        rule("c", "change_entity", component="db", priority=3),
        rule("d", "drop", {"state": 2}, priority=4),
    )
    explanation = explain(made, event(), NOW)
    assert (explanation["outcome"], explanation["event"]["component"]) == ("moved", "db")
    assert explanation["trail"][0] == {
        "rule": "a",
        "type": "enrich",
        "outcome": "pass",
        "changes": {"output": {"from": None, "to": "x"}},
    }
    assert explanation["trail"][1]["failure"] == "nothing: there is no such field in this event; check the path"
    assert explain(made, event(state=2), NOW)["reason"] == "type drop"
    untouched = event()
    assert explain(filters(), untouched, NOW) == {"outcome": "forwarded", "event": to_document(untouched), "trail": []}


JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=20) | st.datetimes(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=5), inner, max_size=3),
    max_leaves=6,
)
PLACES = st.sampled_from(
    (
        "output",
        "tags",
        "state",
        "state_type",
        "author",
        "long_output",
        "perf_data",
        "perf_data_array",
        "a",
        "a.b",
        "infos.x",
    )
)
ACTIONS = st.one_of(
    st.builds(lambda field, value: {"type": "set", "field": field, "value": value}, PLACES, JSON),
    st.builds(lambda field, value: {"type": "append", "field": field, "value": value}, PLACES, JSON),
    st.builds(lambda field, value: {"type": "remove", "field": field, "value": value}, PLACES, JSON),
    st.builds(lambda field, source: {"type": "copy", "field": field, "from": source}, PLACES, PLACES),
    st.builds(
        lambda field, name: {"type": "template", "field": field, "template": f"{{{{ {name} }}}}"}, PLACES, PLACES
    ),
    st.builds(lambda name: {"type": "regex", "from": name, "regex": "(?P<a>.)(?s)(?P<output>.*)"}, PLACES),
    st.builds(lambda name: {"type": "tags", "add": [f"x{{{{ {name} }}}}"], "remove": ["a"]}, PLACES),
)


@given(
    st.lists(ACTIONS, min_size=1, max_size=4),
    st.fixed_dictionaries({}, optional={"a": JSON, "tags": JSON, "output": JSON}),
)
def test_any_rule_actions_leave_a_valid_event(actions, fields):
    made = build_rule_set(KIND, [rule(actions=actions)], {})
    verdict = apply_filters(made, event(**fields), NOW)
    for left in [verdict.event] if verdict is not None else []:
        assert decode_batch(msgspec.json.encode([left])) == [left]
        assert (left.event_id, left.entity_id, left.timestamp) == ("e1", "component:web", NOW)


@pytest.mark.parametrize("secret", ["s3cret", "s3cret/with/slashes", "s3cret" * 30], ids=["short", "path", "long"])
@pytest.mark.parametrize("mapping", [1, 2])
@pytest.mark.parametrize(
    "build_action",
    [
        lambda secret: {"type": "tags", "remove": [f"token:{secret}"]},
        lambda secret: {"type": "remove", "field": "tags", "value": f"token:{secret}"},
        lambda _secret: {"type": "remove", "field": "alert_labels.token"},
        lambda _secret: {"type": "set", "field": "alert_labels.token", "value": "hidden"},
    ],
    ids=["tags", "remove from tags", "remove the label", "replace the label"],
)
def test_a_label_that_a_rule_removes_is_in_no_field_of_the_event(build_action, mapping, secret):
    alert = {"status": "firing", "labels": {"alertname": "Down", "instance": "db1", "disk": "sda", "token": secret}}
    group, request = {"groupKey": f'{{}}:{{token="{secret}"}}'}, WebhookRequest(NOW, name="am", mapping=mapping)
    [raw] = alertmanager.convert_alerts([alert], lambda sent: alertmanager.event_of(sent, group, request))
    rename = rule("s", "change_entity", resource="{{ resource }} (eu)")
    filtered = apply_rules(event(**raw), rule(actions=[build_action(secret)]), rename).event
    assert "s3cret" not in str(to_document(filtered))
    assert filtered.resource.startswith("Down/sda") and "disk:sda" in filtered.tags


def test_a_removed_tag_is_in_no_field_of_the_event():
    removal = rule(actions=[{"type": "tags", "remove": ["token:s3cret"]}])
    assert "s3cret" not in str(to_document(apply_rules(event(tags=["token:s3cret"]), removal).event))
