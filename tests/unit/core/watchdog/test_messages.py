import pytest
from msgspec import structs

from canopsis.core.alarms.muting import OPENED
from canopsis.core.notifications.happenings import RESOLVED
from canopsis.core.watchdog.findings import API_KEY, DISK, SITE, host_key
from canopsis.core.watchdog.messages import outage_message, sample_message
from canopsis.core.watchdog.outages import DOWNTIME, Outage

DOWN = Outage(key=SITE, began_at=1000.0, details=["mongodb does not answer"])


def message_about(outage, now=1120.0):
    return outage_message(outage, host="mon1", destination="pager", now=now)


def test_the_end_of_an_outage_resolves_the_incident_that_its_beginning_opened():
    beginning = message_about(DOWN)
    end = message_about(structs.replace(DOWN, has_ended=True, recovered_at=1500.0), now=1530.0)
    assert (beginning.alert["kind"], end.alert["kind"]) == ("opened", "resolved")
    assert beginning.alert["alarm_id"] == end.alert["alarm_id"]
    assert beginning.id != end.id


def test_a_retry_has_the_same_id_and_a_later_outage_has_another():
    assert message_about(DOWN, now=1150.0).id == message_about(DOWN).id
    assert message_about(structs.replace(DOWN, began_at=9000.0)).id != message_about(DOWN).id


def test_a_failed_host_of_a_working_site_is_only_a_warning():
    message = message_about(structs.replace(DOWN, key=host_key("mon2")))
    assert message.subject == "WARNING Canopsis has failed on mon2"
    assert message.alert["state"] == 1


def test_a_rejected_key_is_a_warning_about_the_watchdog():
    outage = structs.replace(DOWN, key=API_KEY)
    assert message_about(outage).subject == "WARNING The Canopsis watchdog cannot check the site"
    assert "can check the site again" in message_about(structs.replace(outage, has_ended=True)).subject


def test_a_shortage_of_disk_space_is_critical_and_says_that_paging_still_works():
    message = message_about(structs.replace(DOWN, key=DISK, details=["db1 has 900 MB free"]))
    assert (message.subject, message.alert["state"]) == ("CRITICAL Canopsis is running out of disk space", 2)
    assert "notifications still work" in message.alert["output"]
    assert "db1 has 900 MB free" in message.alert["output"]


def test_a_test_message_says_that_nothing_is_wrong():
    assert "nothing is wrong" in sample_message(host="mon1", destination="pager", now=0.0).alert["output"]


@pytest.mark.parametrize(
    ("fields", "subject"),
    [
        ({"key": DOWNTIME}, "Canopsis was down on mon1 for 10m"),
        ({"missed_beginning": {"pager"}}, "Canopsis was down (seen from mon1) for 10m"),
    ],
)
def test_an_outage_that_a_recipient_missed_is_one_message_with_its_duration(fields, subject):
    message = message_about(structs.replace(DOWN, has_ended=True, recovered_at=1600.0, **fields), now=2000.0)
    assert message.subject == subject
    assert "mongodb does not answer" in message.alert["output"]
    # A pager ignores the end of an incident that was never opened.
    assert (message.happened, message.context.past.seconds) == ((OPENED, RESOLVED), 600)


def test_a_recipient_of_the_beginning_gets_the_recovery_although_another_missed_it():
    outage = structs.replace(DOWN, has_ended=True, recovered_at=1600.0, missed_beginning={"mail"})
    assert message_about(outage, now=2000.0).subject == "Resolved: Canopsis works again"
