"""Runs the console's logic in Node.js, without a browser."""

from pathlib import Path

import pytest

from tests.support.checkout import run
from tests.unit.web import api_types

FOLDER = Path(__file__).parent / "logic"

pytestmark = pytest.mark.full


@pytest.mark.parametrize("path", sorted(FOLDER.glob("*.test.js")), ids=lambda path: path.name)
def test_the_console_logic_passes_its_node_tests(path):
    run("node", "--import", str(FOLDER / "page_globals.js"), "--test", str(path))


def test_the_types_of_an_alarm_match_the_openapi_document():
    assert api_types.PATH.read_text() == api_types.render(), "run: python -m tests.unit.web.api_types"
