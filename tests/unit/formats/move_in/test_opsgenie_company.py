"""Compares imported routing with an independent model of Opsgenie, at all hours of the week."""

from datetime import timedelta
from random import Random

import pytest

from tests.support.opsgenie.company import generate_account, generate_alert
from tests.support.opsgenie.oracle import find_first_paged
from tests.unit.formats.move_in.imported_site import NOW, import_opsgenie

pytestmark = pytest.mark.long


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_alerts_page_the_same_people_at_any_time_of_half_a_year(seed):
    random = Random(seed)
    account = generate_account(random, NOW)
    site = import_opsgenie(account)
    people = [contact for contact in site.get_items("contact") if contact.startswith("person")]
    assert (len(people), len(site.get_items("team"))) == (130, 12)
    for number in range(1000):
        alert, integration = generate_alert(random, account, number)
        at = NOW + timedelta(minutes=random.randrange(180 * 24 * 60))
        paged = site.page_alert(alert, tool=integration["name"].lower().replace(" ", "-"), at=at)
        expected = find_first_paged(account, alert, integration=integration, at=at)
        assert {f"{contact}@example.org" for contact in paged} == expected, (alert, at)
