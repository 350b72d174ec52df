"""The timeline of an incident as Markdown."""

from zoneinfo import ZoneInfo

from canopsis.core.alarms.alarm import Alarm, Step
from canopsis.core.notifications.why.explanation import Delivery
from canopsis.core.reports.incident_texts import ENGLISH
from canopsis.core.reports.incident_timeline import Incident, markdown_of
from tests.unit.core.lifecycle.test_circumstances import Life


def step(kind, t, value=0, message=""):
    return Step(type=kind, t=t, author="ann", message=message, value=value, e="")


def alarm(name, *steps, **fields):
    names = dict.fromkeys(("id", "entity_id", "component", "source_type", "connector", "connector_name"), name)
    defaults = {"state": 0, "status": 0, "created": 0, "updated": 50, "last_event": 50}
    return Alarm(**names, **defaults | fields, steps=list(steps))


def markdown(cause, *followers, unlisted=0, deliveries=(), is_complete=True):
    incident = Incident(cause, followers, len(followers) + unlisted, {cause.id: deliveries}, is_complete)
    return markdown_of(incident, ZoneInfo("UTC"), ENGLISH).replace("1970-01-01 00:", "")


def test_the_timeline_is_in_order_and_shows_an_action_on_the_group_once():
    cause = alarm("sw", step("stateinc", 0, 2), step("statusinc", 0, 1), step("ack", 20))
    follower = alarm("db", step("ack", 20), step("comment", 30), created=5)
    page = Delivery(
        notification_id="n", rule="r", t=10, created=9, happened=[], state="sent", attempts=1, subject="Down"
    )
    assert [line for line in markdown(cause, follower, deliveries=[page]).splitlines() if line.startswith("| 00:")] == [
        "| 00:00 | Critical | ann |  |",
        "| 00:05 | The first follower begins |  | db |",
        "| 00:10 | Notified | r | Down |",
        "| 00:20 | Acknowledged | ann |  |",
        "| 00:30 | Comment: db | ann |  |",
        "| 00:50 | The last follower recovers |  | db |",
    ]


def test_a_partial_timeline_says_what_is_missing_and_claims_no_recovery():
    text = markdown(alarm("sw", state=2), alarm("db"), unlisted=2, is_complete=False)
    assert "2 more followers are not listed" in text
    assert "Some steps or notifications are missing" in text
    assert "**Recovered**: no" in text
    assert "The last follower recovers" not in text


def test_a_comment_cannot_break_the_table():
    assert r"| a\|b \*c\* |" in markdown(alarm("sw", step("comment", 0, message="a|b\n*c*")))


def test_a_comment_cannot_control_the_terminal_that_prints_the_file():
    assert "".join(markdown(alarm("sw", step("comment", 0, message="a\x1b[2J\x9b\u202e"))).split()).isprintable()


def test_a_flapping_alarm_recovers_at_its_last_ok_and_not_when_the_flapping_ends():
    life = Life(flaps={"changes": 3, "within": 600}).checks(2, 0, 2, 0, apart=10).wait(3600)
    assert ", after 30s\n" in markdown(life.alarm)
