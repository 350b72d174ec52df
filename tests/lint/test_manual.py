"""Builds the manual with MkDocs. Strict mode fails on a broken link or anchor."""

import json
import re

import pytest

from canopsis.api.console import manual
from tests.support.checkout import run

pytestmark = pytest.mark.full


PAGES = sorted(name for name in manual.names() if name.endswith(".md"))


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    folder = tmp_path_factory.mktemp("manual")
    run("mkdocs", "build", "--strict", "--site-dir", str(folder))
    return folder


def location(page):
    return "" if page == "index.md" else f"{page.removesuffix('.md')}/"


def outline(html):
    """Return the anchors of the headings, and the lists, cells and code blocks between them."""
    return re.findall(r'<h\d id="([^"]*)"|<(li|td|pre)\b', html)


def test_the_contents_list_every_page_once():
    listed = re.findall(r"\]\((.*)\)", (manual.FOLDER / "index.md").read_text())
    assert sorted(["index.md", *listed]) == PAGES


def test_the_search_index_has_every_page(built):
    index = json.loads((built / "search" / "search_index.json").read_text())
    assert {location(page) for page in PAGES} <= {entry["location"] for entry in index["docs"]}


def test_mkdocs_and_a_site_render_the_same_anchors_and_blocks(built):
    for page in PAGES:
        html = (built / location(page) / "index.html").read_text()
        article = html.partition('itemprop="articleBody"')[2].partition("<footer>")[0]
        assert outline(article) == outline(manual.render(page)[1]), page


def test_pages_load_nothing_from_other_hosts(built):
    for path in built.rglob("*.html"):
        assert re.findall(r'<(?:script|link|img)\b[^>]*"(?:https?:)?//[^>]*', path.read_text()) == [], path
