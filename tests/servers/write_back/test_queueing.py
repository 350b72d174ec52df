"""Which actions and maintenance windows are queued for write-back to a monitoring tool."""

from datetime import UTC, datetime

import pytest

from canopsis.core.notifications.messages.context import NO_CONTEXT
from canopsis.core.notifications.messages.message_status import needs_attention

WINDOW = "maintenance-window"


@pytest.fixture(autouse=True)
def _rule(site):
    site.write_back_to("icinga", url="https://icinga.invalid", user="canopsis", password="secret")


def queued(site):
    return [message.happened[0] for message in site.take()]


def at(site, seconds):
    return datetime.fromtimestamp(int(site.now + seconds), UTC).isoformat()


def downtimes(site):
    return [message.alert[WINDOW] for message in site.take()]


def test_an_acknowledgement_and_its_removal_are_each_queued_once_for_write_back(site):
    site.check(1)
    site.act("comment", output="looking")
    assert queued(site) == []
    for end in (lambda: site.act("ackremove"), lambda: site.check(2), lambda: site.check(0)):
        site.act("ack")
        end()
        messages = site.take()
        assert [message.happened[0] for message in messages] == ["ack", "ackremove"]
        assert not any(needs_attention(message.alert, message.happened, NO_CONTEXT) for message in messages)
    site.wait(3600)
    assert (site.alarm()["open"], queued(site)) == (False, [])


def test_an_action_that_came_from_the_tool_is_not_sent_back(site):
    site.check(2)
    site.act("ack", from_source=True)
    assert site.alarm()["ack"]
    site.act("ackremove", from_source=True)
    assert queued(site) == []


def test_a_snoozed_alarm_in_maintenance_still_sends_its_acknowledgement(site):
    site.save(WINDOW, "work", hosts=["web"], start=at(site, -60), stop=at(site, 3600))
    site.check(2)
    site.act("snooze")
    site.take()
    site.act("ack")
    assert queued(site) == ["ack"]


def test_actions_on_alarms_from_other_tools_are_not_written_back(site):
    site.check(2, connector="nagios")
    site.act("ack", connector="nagios")
    assert queued(site) == []


def test_a_recurring_window_schedules_a_downtime_before_each_period_and_removes_it_afterwards(site):
    site.check(0)
    site.check(0, "mail/disk", connector="nagios")
    start = at(site, 3600)
    site.save(WINDOW, "nightly", hosts=["web", "mail", "new"], start=start, stop=at(site, 7200), rrule="FREQ=DAILY")
    assert downtimes(site) == []
    site.wait(3100)
    [first] = downtimes(site)
    assert first["entities"] == ["component:new", "component:web", "resource:web/disk"]
    assert (first["hosts"], first["start"]) == (["new", "web"], datetime.fromisoformat(start).timestamp())
    site.restart()
    site.wait(1000)
    assert downtimes(site) == []
    site.wait(3600)
    assert [(downtime["start"], downtime["entities"]) for downtime in downtimes(site)] == [(first["start"], [])]
    site.wait(86_400 - 4000)
    assert [downtime["start"] for downtime in downtimes(site)] == [first["start"] + 86_400]


def test_a_changed_or_deleted_window_is_sent_again(site):
    site.check(0)
    times = {"start": at(site, -60), "stop": at(site, 3600)}
    site.save(WINDOW, "work", hosts=["web"], **times)
    site.save(WINDOW, "work", entities=["component:web"], **times)
    site.delete(WINDOW, "work")
    coverage = [(len(downtime["entities"]), downtime["hosts"]) for downtime in downtimes(site)]
    assert coverage == [(2, ["web"]), (1, []), (0, [])]


def test_a_downtime_that_came_from_a_tool_is_not_sent_back(site):
    site.act("downtime", downtime_id="7", end=site.now + 3600)
    site.wait(2)
    assert (site.db.rules.count_documents({"kind": WINDOW}), queued(site)) == (1, [])


def test_no_host_wide_downtime_is_sent_if_the_window_excludes_one_of_its_services(site):
    site.check(0)
    site.check(0, "web/http")
    pattern = {"component": "web", "resource": {"$ne": "http"}}
    site.save(WINDOW, "work", pattern=pattern, start=at(site, -60), stop=at(site, 3600))
    [downtime] = downtimes(site)
    assert (downtime["entities"], downtime["hosts"]) == (["component:web", "resource:web/disk"], [])


def test_a_window_that_matches_on_alarm_state_is_not_sent_as_a_downtime(site):
    site.check(1)
    pattern = {"component": "web", "state": {"$ne": 2}}
    site.save(WINDOW, "work", pattern=pattern, start=at(site, -60), stop=at(site, 3600))
    assert downtimes(site) == []
