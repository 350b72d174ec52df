"""The fields that the ``body`` of a webhook can use."""

from canopsis.core.notifications.messages.template_values import build_message_values
from canopsis.engines.notification_sender.digests import build_digest
from tests.support.messages import LINK, PROBLEM, message


def test_a_body_gets_the_finished_message_beside_the_fields_of_its_alarm():
    values = build_message_values(PROBLEM)
    assert (values["component"], values["state_name"], values["folded"]) == ("sw1", "critical", [])
    assert (values["subject"], values["text"], values["link"]) == (PROBLEM.subject, PROBLEM.text, LINK)


def test_a_digest_is_described_as_one_alarm_with_the_worst_state_and_the_first_twenty_hosts():
    warnings = [message(alarm_id=f"w{n}", component=f"web{n}", resource="http", state=1) for n in range(22)]
    critical = message(alarm_id="db", component="db", resource="disk", output="full")

    values = build_message_values(build_digest([*warnings, critical]))

    assert values["component"] == ", ".join(["db", *(f"web{n}" for n in range(19))]) + " and 3 more"
    assert (values["state_name"], values["resource"], values["labels"], values["alerts"]) == ("critical", "", {}, [])
    assert "CRITICAL db disk: full" in values["output"]
    assert "\n" not in values["output"]
    assert values["folded"][-1] == {"alarm_id": "db", "subject": critical.subject}
