"""The times, numbers, colours and links that readers of a status page see."""

from math import inf

import pytest

from canopsis.core.schedules.schedule import Period
from canopsis.core.status_pages.formatting import Formatter
from canopsis.core.status_pages.status_page import StatusPage, path_of
from canopsis.core.status_pages.texts import ENGLISH
from tests.unit.core.status_pages.test_input import PAGE


@pytest.mark.parametrize(
    ("hours", "text"),
    [
        (2, "1 Jan 1970, 09:00 \N{EN DASH} 11:00"),
        (16, "1 Jan 1970, 09:00 to 2 Jan 1970, 01:00"),
        (inf, "Since 1 Jan 1970, 09:00"),
    ],
)
def test_a_period_is_written_in_the_time_zone_of_the_page(hours, text):
    assert Formatter(ENGLISH, "Asia/Tokyo").period(Period(0, hours * 3600)) == text


def test_units_and_decimals_follow_the_language_of_the_reader():
    french = Formatter(ENGLISH | {"units": "j|h|min|s", "decimal": ","}, "UTC")
    assert french.duration(26 * 3600).split() == ["1", "j", "2", "h"]
    assert french.percent(99.95) == "99,95"


@pytest.mark.parametrize(("color", "text_color"), [("#00ff00", "#000000"), ("#0000ff", "#ffffff")])
def test_the_header_text_contrasts_with_the_chosen_colour(color, text_color):
    assert StatusPage(**PAGE, color=color).text_color == text_color


def test_only_a_secret_link_has_a_key():
    assert path_of("customers") == "/status-page/customers"
    assert path_of("customers", "a&b") == "/status-page/customers?key=a%26b"
