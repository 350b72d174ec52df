"""The validation and message templates of notification rules."""

from dataclasses import replace
from typing import Any

import pytest

from canopsis.core.notifications.messages.message import DigestItem
from canopsis.core.notifications.rule import find_shared_body
from canopsis.core.rules.notification import KIND, CompiledRule, NotificationRule
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import compile_action
from canopsis.errors import InvalidRule

ALERT: dict[str, Any] = {
    "kind": "opened",
    "alarm_id": "a1",
    "state": 2,
    "component": "web",
    "resource": "disk",
    "output": 'a "quote"',
    "tags": ["x", "y"],
    "ack": {"author": "ann", "message": "", "t": 1.0},
    "infos": {"owner": "dba"},
    "steps": [{"type": "stateinc"}, {"type": "statusinc"}],
}


def compile_rule(**fields: Any) -> CompiledRule:
    rule = {"id": "r", "pattern": {"state": 2}, "on": ["opened"], "notifier": "webhook"} | fields
    return compile_action(KIND, parse(NotificationRule, rule), {})


def test_rule_without_templates_uses_the_default_wording():
    message = compile_rule(on=["stateinc", "opened"]).message("n1", ALERT)
    assert (message.subject, message.happened) == ('CRITICAL web disk: a "quote"', ("opened", "stateinc"))
    assert message.body is None
    assert message.text.splitlines() == [message.subject, "", "Acknowledged by: ann"]
    ended = ALERT | {"kind": "resolved", "state": 0, "resource": None, "steps": [{"type": "resolve"}]}
    assert compile_rule(on=["opened", "resolve"]).message("n2", ended).subject == "Resolved: web"


def test_templates_can_use_alert_and_entity_fields():
    body = "{{ ack.author }} {{ state_name }} {{ output|tojson }}"
    message = compile_rule(subject="{{ rule }}\n{{ infos.owner }}", body=body).message("n1", ALERT)
    assert (message.subject, message.text) == ("r dba", 'ann critical "a \\"quote\\""')


def test_the_default_wording_replaces_only_the_template_that_fails():
    default = compile_rule().message("n1", ALERT)
    message = compile_rule(subject="{{ infos.site }}", body="own").message("n1", ALERT)
    assert (message.subject, message.body, list(message.failures)) == (default.subject, "own", ["subject"])
    message = compile_rule(subject="own", body="{{ output + 1 }}").message("n1", ALERT)
    assert (message.subject, message.body, list(message.failures)) == ("own", None, ["body"])


@pytest.mark.parametrize(
    ("fields", "field", "allowed"),
    [
        ({"on": ["open"]}, "on[0]", "opened, stateinc, "),
        ({"on": []}, "on", "length >= 1"),
        ({"subject": "{{"}, "subject", "a template"),
        ({"body": "{{"}, "body", "a template"),
        ({"notifier": "", "to": ["chat"], "ack_timeout": "4m"}, "ack_timeout", "from 5m to 30d"),
        ({"notifier": "", "to": ["chat"], "ack_timeout": "31d"}, "ack_timeout", "from 5m to 30d"),
    ],
)
def test_invalid_rule_is_rejected_with_the_allowed_values(fields, field, allowed):
    with pytest.raises(InvalidRule) as refused:
        compile_rule(**fields)
    assert refused.value.field == field
    assert allowed in refused.value.allowed


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("to", ["chat"]),
        ("escalate", [{"after": "5m", "to": ["chat"]}]),
        ("notifier", "slack"),
        ("repeat", "1h"),
        ("ack_timeout", "1h"),
        ("settings", {"url": "https://chat.example.org/s3cret"}),
    ],
)
def test_a_rule_that_pages_nobody_rejects_the_fields_for_sending_without_showing_a_secret(field, value):
    with pytest.raises(InvalidRule) as rejected:
        compile_rule(**{"nobody": True, "notifier": ""} | {field: value})
    assert rejected.value.field == field
    assert "s3cret" not in str(rejected.value)


@pytest.mark.parametrize(
    ("receiver", "rule_id", "digest_of", "body"),
    [
        pytest.param("hook", "(by hand)", [], "own", id="all its rules have a body"),
        pytest.param("chat", "(by hand)", [], "", id="one of its rules has none"),
        pytest.param("unused", "(by hand)", [], "", id="no rule names it"),
        pytest.param("chat", "", ["templated"], "own", id="digest of rules with a body"),
        pytest.param("chat", "", ["templated", "plain"], "", id="mixed digest"),
        pytest.param("hook", "templated", [], "", id="the rule has written the message"),
    ],
)
def test_a_webhook_borrows_the_body_of_its_rules_for_a_digest_or_an_alarm_sent_by_hand(
    receiver, rule_id, digest_of, body
):
    rules = {
        "templated": compile_rule(notifier="", to=["hook", "chat"], body="own"),
        "plain": compile_rule(notifier="", to=["chat"]),
    }
    folded = tuple(DigestItem("n", "a1", "subject", ("opened",), rule=sender) for sender in digest_of)
    message = replace(compile_rule().message("n1", ALERT), rule=rule_id, folded=folded)
    assert find_shared_body(message, receiver, rules) == body
