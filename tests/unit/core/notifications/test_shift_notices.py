"""Shift reminders and handover announcements. The rota hands over from a to b on Monday 30 March at 09:00 in Paris."""

import pytest

from canopsis.core.notifications.shift_notices import announce_handover, list_primary_shifts, remind_contact
from canopsis.core.on_call.contact import Contact
from canopsis.errors import InputError
from tests.unit.core.on_call.test_shifts import DAY, HOUR, at, rota

HANDOVER = at("2026-03-30T07:00Z")
HORIZON = HANDOVER + 30 * DAY
NAMES = {"a": "Ann", "b": "Bob", "c": "Cy"}
BOB = Contact(id="b", name="Bob", to=["bob@example.org"], remind=["3d", "1h"], timezone="Europe/London")


def announcements(rotas_by_hour):
    """Check the rota at each of these hours after the handover, and return each notice with its hour."""
    known, sent = None, {}
    for hour, ops in rotas_by_hour.items():
        now = HANDOVER + hour * HOUR
        coming = list_primary_shifts(ops, now, HORIZON)
        known, sent[hour] = announce_handover(ops, known, coming=coming, names=NAMES, now=now)
    return [(hour, notice) for hour, notices in sent.items() for notice in notices]


def notices_to_bob(rotas_by_hour):
    known, sent = None, {}
    for hour, ops in rotas_by_hour.items():
        now = HANDOVER + hour * HOUR
        coming = [shift for shift in list_primary_shifts(ops, now, HORIZON) if shift.contact == BOB.id]
        known, sent[hour] = remind_contact(BOB, known, coming=coming, rotas={"ops": ops}, now=now)
    return [(hour, notice) for hour, notices in sent.items() for notice in notices]


def test_a_handover_is_announced_once():
    [(hour, notice)] = announcements(dict.fromkeys([-2, -1, 0, 1], rota()))
    assert (hour, notice.subject) == (0, "Bob is now on call for ops")
    assert notice.text == "Before: Ann\nSecond on call: Cy\nNext: Cy, from Mon 6 Apr 09:00 CEST"


def test_notices_call_a_rota_by_its_name():
    rotas = dict.fromkeys([-2, -1, 0], rota(name="Operations"))
    [(_, reminder)], [(_, handover)] = notices_to_bob(rotas), announcements(rotas)
    assert handover.subject == "Bob is now on call for Operations"
    assert "for Operations from" in reminder.subject
    assert reminder.text.startswith("Shift: Operations, from")


def test_a_gap_is_announced():
    [(_, notice)] = announcements({0: rota(), 1: rota(members=[])})
    assert (notice.subject, notice.text) == ("Nobody is now on call for ops", "Before: Bob")


def test_a_night_outside_the_hours_is_not_announced():
    assert announcements(dict.fromkeys([0, 12, 24], rota(hours=["09:00-18:00"]))) == []


def test_a_handover_cannot_be_announced_to_the_team_of_an_alarm():
    with pytest.raises(InputError, match=r"announce\[1\]"):
        rota(announce=["room", "alarm:team"])


def test_each_reminder_is_sent_once_in_the_time_zone_of_the_contact():
    sent = notices_to_bob(dict.fromkeys([-73, -72, -71, -2, -1, 0, 1], rota()))
    subject = "Reminder: Bob is on call for ops from Mon 30 Mar 08:00 BST"
    assert [(hour, notice.subject) for hour, notice in sent] == [(-72, subject), (-1, subject)]
    assert len({notice.key for _, notice in sent}) == 2


@pytest.mark.parametrize(("back_at", "reminders"), [(-0.5, 1), (0.5, 0)])
def test_after_an_outage_one_reminder_is_sent_unless_the_shift_has_begun(back_at, reminders):
    assert len(notices_to_bob({-73: rota(), back_at: rota()})) == reminders
