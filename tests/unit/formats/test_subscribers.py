"""Subscribers from CSV files and lists of addresses."""

import pytest

from canopsis.core.status_pages.status_page import PublicService, StatusPage
from canopsis.errors import InputError
from canopsis.formats.subscribers import merge_repeated, read_subscribers

ANN, BOB = "ann@example.org", "bob@example.org"
NAMES = {"shop": "Online store", "web": "Portal", "wiki": "Help"}
SERVICES = [PublicService(business_service=key, name=name) for key, name in NAMES.items()]


def read(content):
    return merge_repeated(list(read_subscribers(content, StatusPage(id="acme", title="Acme", services=SERVICES))))


@pytest.mark.parametrize(
    ("content", "services"),
    [
        (f"email,services\n{ANN},shop\nSupport Desk <{BOB}>,\n", {ANN: ["shop"], BOB: []}),
        (f"Address;E-mail Address;Components\n1 High St;{ANN};online store, Help", {ANN: ["shop", "wiki"]}),
        (f"email,services\n{ANN},shop\n{ANN.upper()},web\n{BOB},web\n{BOB}", {ANN: ["shop", "web"], BOB: []}),
        (f"{ANN}\r\n\r\n{BOB}", {ANN: None, BOB: None}),
        (f'"Lee, Ann" <{ANN}>; {BOB}', {ANN: None, BOB: None}),
    ],
)
def test_each_address_is_read_once_with_its_services(content, services):
    assert {row.address: row.problem or row.services for row in read(content)} == services


@pytest.mark.parametrize(
    ("row", "cause"),
    [
        ("ann", "address"),
        (f"{ANN},mail", "shop, web, wiki"),
        (f"{ANN},,de", "language"),
        (f"{ANN},,,Unsubscribed", "Unsubscribed"),
        (f"{ANN},,,,web", "no column"),
    ],
)
def test_a_faulty_row_has_its_line_and_stops_no_other(row, cause):
    faulty, good = read(f"email,services,language,status\n{row}\n{BOB},,fr-FR,subscribed")
    assert (faulty.line, cause in faulty.problem, good.problem, good.language) == (2, True, "", "fr")


def test_columns_without_a_header_are_not_guessed():
    with pytest.raises(InputError, match="column named email"):
        read(f"{ANN},unsubscribed")
