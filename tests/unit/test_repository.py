"""Repository checks: no import cycles, no broken links, and consistent version pins."""

import ast
import configparser
import json
import os
import re
import tempfile
from collections import Counter
from collections.abc import Iterator
from functools import cache
from graphlib import TopologicalSorter
from pathlib import Path

import grimp
import pytest
from packaging.requirements import Requirement

from canopsis.api.console import manual
from canopsis.core.alarms.change import LifecycleRules
from canopsis.core.decoding.normalise import normalise
from canopsis.core.event_types.check import Check
from canopsis.core.events import perfdata
from canopsis.core.events.event import routing_key
from canopsis.core.events.warnings import Warnings
from canopsis.core.lifecycle import apply
from canopsis.core.lifecycle.alert import alert_body
from canopsis.engines.chain import default_chain
from tests.support import checkout
from tests.support.checkout import ROOT
from tests.support.manual_examples import code_blocks

CODE = ("canopsis", "plugins")
CHECKED = (*CODE, "tests", "benchmarks", "molecule")
TEXTS = (*CHECKED, "docs", "inventories", "packages", "playbooks", "requirements", "roles", ".ci", ".github")

# Written in parts, so that this file is not found by its own tests.
UNDONE = re.compile(r"\b(" + "|".join(("TO" + "DO", "FIX" + "ME", "XX" + "X", "NotImplemented" + "Error")) + r")\b")
SWALLOWED = re.compile(r"ignore_errors|failed_when:\s*false")
LINK = re.compile(r"(?<!!)\[[^\]]*\]\(([^)\s]+)\)")
MANUAL_PATH = re.compile(r"(?<![\w/.-])docs/[\w/-]+\.(?:md|yml|json)\b(?:#[\w-]+)?")
HELP_PAGE = re.compile(r'"([\w/-]+\.md(?:#[\w-]+)?)"')
SECTION_TITLES = (
    re.compile(r'"(?P<title>[A-Z][^"\\\n]*)\\?" in (?P<page>docs/[\w/-]+\.md)'),
    re.compile(r"[Ss]ee (?P<title>[A-Z][\w ]*) in (?P<page>docs/[\w/-]+\.md)"),
    re.compile(r"(?P<page>docs/[\w/-]+\.md), (?P<title>[A-Z][\w ]*),"),
)
"""The ways in which a message names a section of a page."""
COMMANDS = ("./build-install.sh", "./run-tests.sh")
EVERYWHERE = ("/", "/home", "/mnt", "/opt", "/root", "/srv", "/usr/local/src", "/usr/src", tempfile.gettempdir())
"""Folders that every host has: a text that names one gives nothing away."""
PIN = re.compile(r"^([A-Za-z0-9_.-]+)==([^\s;]+)")


def files(*patterns: str, folders: tuple[str, ...] = TEXTS) -> Iterator[Path]:
    """Yield the files of ``folders`` and of the root that match one of ``patterns``."""
    for path in map(Path, checkout.files()):
        is_in_root = len(path.parts) == 1
        if (is_in_root or any(map(path.is_relative_to, folders))) and any(map(path.match, patterns)):
            yield ROOT / path


def shown(path: Path, line: int = 0) -> str:
    return f"{path.relative_to(ROOT)}{f':{line}' if line else ''}"


def test_there_are_no_import_cycles():
    graph = grimp.build_graph("canopsis", cache_dir=None)
    imported = {module: graph.find_modules_directly_imported_by(module) for module in graph.modules}
    assert set(TopologicalSorter(imported).static_order()) == graph.modules


def test_broad_except_is_used_only_by_the_runtime_and_for_optional_work():
    broad = re.compile(r"^\s*except\s*(\(?(Base)?Exception\)?( as \w+)?)?:", re.MULTILINE)
    paths = [shown(path) for path in files("*.py", folders=CODE) if broad.search(path.read_text())]
    assert [name for name in paths if not name.startswith("canopsis/runtime/")] == ["canopsis/base/optional_work.py"]


def test_code_has_no_unfinished_work_markers():
    violations = [
        shown(path, number)
        for path in files("*.py", "*.yml", "*.sh", "control", "*.j2")
        for number, line in enumerate(path.read_text().splitlines(), 1)
        if UNDONE.search(line)
    ]
    assert violations == []


def test_no_sleep_is_disguised_as_a_wait_for_an_event():
    """ruff asks for the reason of each time.sleep, and cannot see these."""
    sources = {path: text for path in files("*.py") if "Event().wait(" in (text := path.read_text())}
    violations = [
        shown(path, node.lineno)
        for path, text in sources.items()
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Attribute) and ast.unparse(node).endswith("Event().wait")
    ]
    assert violations == []


def test_no_error_is_swallowed_in_the_roles():
    violations = [
        shown(path, number)
        for path in files("*.yml", folders=("roles", "playbooks"))
        for number, line in enumerate(path.read_text().splitlines(), 1)
        if SWALLOWED.search(line)
    ]
    assert violations == []


def test_every_role_has_argument_specs_and_a_readme():
    roles = [path for path in sorted((ROOT / "roles").glob("*")) if path.is_dir()]
    assert roles
    for wanted in ("meta/argument_specs.yml", "README.md", "tasks/main.yml"):
        assert [role.name for role in roles if not (role / wanted).is_file()] == [], wanted


@pytest.mark.skipif(str(ROOT.parent) in EVERYWHERE, reason="the checkout lies in a folder that every host has")
def test_no_file_contains_the_local_checkout_path():
    place = f"{ROOT.parent}/"
    texts = files("*.py", "*.md", "*.yml", "*.sh", "*.cfg", "*.toml", "*.txt", "*.j2", "control")
    assert [shown(path) for path in texts if place in path.read_text()] == []


def test_every_reference_to_the_manual_resolves():
    # Tests name made-up pages, and fail by themselves if they read a page that is gone.
    sources = [ROOT / name for name in checkout.files() if not name.startswith("tests/")]
    references = [(source, *reference) for source in sources for reference in find_references(source)]
    broken = [
        f"{shown(source)}: {os.path.relpath(page, ROOT)}#{anchor}"
        for source, page, anchor in references
        if not page.exists() or (anchor and anchor not in anchors(page))
    ]
    assert not broken, "\n".join(["These references have no page or no heading:", *sorted(set(broken))])
    assert {source.suffix for source, _page, _anchor in references} >= {".md", ".js", ".py", ".sh", ".yml"}


def find_references(source: Path) -> Iterator[tuple[Path, str]]:
    """Yield the file and the anchor of each link in a document, and of each page of the manual that a file names."""
    text = source.read_text(errors="replace")
    targets = [(ROOT, target) for target in MANUAL_PATH.findall(text)]
    if source.suffix == ".md":
        targets += [(source.parent, target) for target in LINK.findall(text) if not re.match(r"\w+:", target)]
    if source.suffix == ".js":
        targets += [(ROOT / "docs", target) for target in HELP_PAGE.findall(text)]
    for folder, target in targets:
        name, _, anchor = target.partition("#")
        yield (folder / name).resolve() if name else source, anchor
    for pattern in SECTION_TITLES:
        for match in pattern.finditer(text):
            yield ROOT / match["page"], manual.next_anchor(match["title"], Counter())


@cache
def anchors(document: Path) -> set[str]:
    """Return the anchors of a document's headings, as GitHub and a site make them."""
    text = re.sub(r"^```.*?^```", "", document.read_text(), flags=re.MULTILINE | re.DOTALL)
    used: Counter[str] = Counter()
    return {manual.next_anchor(title, used) for title in re.findall(r"^#+ +(.*)$", text, re.MULTILINE)}


def test_readme_commands_are_executable():
    text = (ROOT / "README.md").read_text()
    for command in COMMANDS:
        assert command in text
        assert os.access(ROOT / command, os.X_OK), f"{command} cannot be run"


def test_the_stages_are_documented():
    script = (ROOT / "run-tests.sh").read_text()
    stages = re.search(r"STAGES=\(([^)]*)\)", script)[1].split()
    text = (ROOT / "CONTRIBUTING.md").read_text()
    assert {stage for stage in stages if f"| `{stage}` |" not in text or f"\n  {stage} " not in script} == set()
    assert {stage for stage in stages if not list(ROOT.glob(f"tests/{stage}/**/test_*.py"))} == set()


def pins(name: str) -> dict[str, str]:
    """Return the versions in a requirements file, by normalised name."""
    lines = (ROOT / "requirements" / name).read_text().splitlines()
    matches = [match for line in lines if (match := PIN.match(line))]
    return {re.sub(r"[-_.]+", "-", match[1]).lower(): match[2] for match in matches}


@pytest.mark.parametrize("name", ["runtime.txt", "deploy.txt", "apprise.txt", "runner.txt"])
def test_dev_pins_match_the_installed_pins(name):
    tested = pins("dev.txt")
    wanted = pins(name)
    assert wanted
    assert {package: version for package, version in wanted.items() if tested.get(package) != version} == {}


def declared(section: str, key: str) -> list[Requirement]:
    """Return the requirements under a key of setup.cfg."""
    metadata = configparser.ConfigParser()
    metadata.read(ROOT / "setup.cfg")
    return [Requirement(line) for line in metadata[section][key].splitlines() if line]


@pytest.mark.parametrize(
    ("section", "key", "name"),
    [
        ("options", "install_requires", "runtime.txt"),
        ("options.extras_require", "apprise", "apprise.txt"),
        ("options.extras_require", "deploy", "deploy.txt"),
    ],
)
def test_the_metadata_has_ranges_that_contain_the_pins(section, key, name):
    pinned = pins(name)
    requirements = declared(section, key)
    assert requirements
    for requirement in requirements:
        assert pinned[requirement.name.lower()] in requirement.specifier, requirement
        operators = {specifier.operator for specifier in requirement.specifier}
        assert operators == ({">="} if requirement.name == "tzdata" else {">=", "<"}), requirement


def test_the_documentation_lists_every_dependency():
    text = (ROOT / "ARCHITECTURE.md").read_text().lower()
    names = [requirement.name.lower() for requirement in declared("options", "install_requires")]
    assert [name for name in names if f"`{name}`" not in text] == []


def blocks(document: str, language: str) -> list[str]:
    """Return the code blocks of a document of ``docs/`` in one language."""
    return code_blocks((ROOT / "docs" / document).read_text(), language)


def test_documented_event_examples_are_valid():
    examples = [json.loads(block) for block in blocks("event-format.md", "json")]
    event = normalise(examples[0], now=1_795_600_000.0)
    assert isinstance(event, Check)
    assert routing_key(event) == "nagios.poller1.check.resource.web1.disk /"
    assert event.entity_id == "resource:web1/disk %2F"
    notes = Warnings()
    metrics = [item.metric for block in blocks("event-format.md", "text") for item in perfdata.parse(block, notes)]
    assert notes.texts() == []
    assert metrics == ["load1", "disk /var", "time"]


def test_documented_alert_fields_match_a_real_alert():
    event = normalise(json.loads(blocks("event-format.md", "json")[0]), now=1_795_600_000.0)
    event.event_id = "9b1d"
    change = apply(event, None, LifecycleRules(60.0, 60.0), event.timestamp)
    assert change is not None
    documented = json.loads(blocks("event-format.md", "json")[-1])
    made = alert_body(change, event)
    assert documented.keys() == made.keys()
    steps = [step for step in made["steps"] if step["type"] == "stateinc"]
    assert [step.keys() for step in documented["steps"]] == [step.keys() for step in steps]


def test_the_documented_engines_are_those_of_the_default_chain():
    text = (ROOT / "docs" / "concepts.md").read_text()
    documented = dict(re.findall(r"^\| `(\w+)` \| (cleaner|worker|sender) \|", text, re.MULTILINE))
    assert documented == {engine.name: engine.process for engine in default_chain().engines}


def test_the_architecture_page_names_every_package_and_only_paths_that_exist():
    named = set(re.findall(r"`([a-z_/]+(?:/|\.py|\.js|\.json))`", (ROOT / "ARCHITECTURE.md").read_text()))
    assert {f"{path.parent.name}/" for path in ROOT.glob("canopsis/*/__init__.py")} <= named
    existing = [f"{path}/" if path.is_dir() else str(path) for path in (*ROOT.iterdir(), *ROOT.glob("canopsis/**/*"))]
    assert [name for name in named if not any(path.endswith(f"/{name.lstrip('/')}") for path in existing)] == []
