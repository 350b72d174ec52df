"""The time zone in which a message shows its times."""

from zoneinfo import ZoneInfo

import pytest

from canopsis.core.notifications.recipients.zones import find_zone
from canopsis.core.on_call.contact import Contact
from tests.unit.core.on_call.test_shifts import rota

CONTACTS = {
    "a": Contact(id="a", to=["ann@example.org", "desk@example.org"], timezone="Asia/Tokyo"),
    "b": Contact(id="b", to=["bob@example.org", "desk@example.org"]),
}


@pytest.mark.parametrize(
    ("destination", "zone"),
    [
        pytest.param("ann@example.org", ZoneInfo("Asia/Tokyo"), id="the person's own"),
        pytest.param("bob@example.org", ZoneInfo("Europe/Paris"), id="that of their rota"),
        pytest.param("desk@example.org", None, id="shared mailbox"),
        pytest.param("other@example.org", None, id="unknown mailbox"),
    ],
)
def test_a_mail_address_in_a_rule_gets_the_zone_of_its_only_owner(destination, zone):
    assert find_zone(destination, "", contacts=CONTACTS, rotas=[rota()]) == zone
