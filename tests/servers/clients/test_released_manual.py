"""The examples in the manual of the last release still work, except where CHANGELOG.md gives the upgrade step."""

import json
import re
import shlex
import sys
from datetime import date
from functools import cache
from importlib import import_module

import pytest
import yaml
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from canopsis.deploy.playbooks import playbooks
from tests.support.checkout import ROOT, files, git, run
from tests.support.command_parsers import command_parsers
from tests.support.config_site import send, write_client_conf
from tests.support.manual_examples import code_blocks, configuration_examples, shell_lines
from tests.support.servers import eventually
from tests.support.web import PASSWORD, key_of

RELEASE = "474d3fb2"
"""The commit of release 1.2.0."""

REMOVED = {"Kind", "Thing", "begin", "settle", "spare", "expel"}
"""The names in that manual that are gone. CHANGELOG.md must have each."""

RUNS = re.compile(
    r"(get|post|curl|send-event) |canopsis (act|alarms|api|audit|availability|business-services|change|check"
    r"|computed-metrics|config export|entities|incidents|key|maintenance|on-call|page|reports|rules|runbooks|sla"
    r"|status-pages|suggestions|timeline|user|why)\b"
)
"""The commands that need only a web server and a worker. The others act on whole hosts, and are only parsed."""

NEEDS_MORE = re.compile(
    r" (apply|import|try \w+\.yml) |@hosts.csv|/usr/lib/nagios|rule tutorial"  # a file of the reader's
    r"|\b(ID|ALARM)\b|8a33…|c0de…| sla | --team | ungroup "  # what an earlier step or another engine has made
    r"|act snooze|runbooks arm|status-pages subscribe "  # a confirmation, or a change that the text describes
    r"|on-call (readiness|back)"  # a rota without gaps, or an absence that has begun
    r"|/test\b"  # a message to the outside
)
"""Commands and calls that would need more than this site has. Those commands are only parsed too."""

HIDE_EVENTS = ("event-filter", "delay-rule")
"""The kinds that are planned but not applied, because their examples would keep alarms from opening."""

# The examples refer to these, and leave them to the reader.
PRESUPPOSED = [
    *({"kind": "team", "id": name, "members": ["bob"]} for name in ("dba", "web", "wifi")),
    {"kind": "role", "id": "web-team", "rights": ["*:read"]},
    *({"kind": "contact", "id": name, "to": [f"{name}@example.org"]} for name in ("bob", "carol", "dave")),
]


@cache
def released(*paths):
    names = git("ls-tree", "-r", "--name-only", RELEASE, *paths).split()
    assert names, f"this clone lacks the commit {RELEASE}: git fetch --unshallow"
    return {name: git("show", f"{RELEASE}:{name}") for name in names if re.search(r"\.md$|argument_specs", name)}


def pages():
    return {name: text for name, text in released("README.md", "docs", "roles").items() if name.endswith(".md")}


def text_of(page=""):
    return pages()[page] if page else "\n".join(pages().values())


def blocks(language, page=""):
    return code_blocks(text_of(page), language)


def command_lines(page=""):
    return shell_lines(text_of(page))


def configuration_items():
    """Return the items of all examples of configuration files, with a value in place of each secret's reference."""
    secrets = {"SLACK_BOT_TOKEN": "xoxb-1", "SLACK_APP_TOKEN": "xapp-1", "secrets/chat-url": "https://chat.invalid/"}
    text = re.sub(r"\{\$(?:env|file): (\S+)\}", lambda reference: secrets.get(reference[1], "s3cret"), text_of())
    return [loaded.item.document for example in configuration_examples(text) for loaded in example]


def test_the_changelog_names_what_is_removed():
    assert set(re.findall(r"`(\w+)`", (ROOT / "CHANGELOG.md").read_text())) >= REMOVED


def test_commands_accept_their_arguments(monkeypatch):
    monkeypatch.setattr("argparse.FileType.__call__", lambda _self, name: name)  # The files are the reader's.
    parsers, parsed_count = command_parsers(), 0
    for line in command_lines():
        for command in re.findall(r"(?:^|&& )((?:canopsis|canopsis-deploy|send-event|hypcontrol) [^<>&)]*)", line):
            if RUNS.match(command) and not NEEDS_MORE.search(command):
                continue
            words = shlex.split(command.removesuffix(" -- /usr/local/bin/backup"))
            name_length = 2 if words[0].startswith("canopsis") else 1
            name = " ".join(words[:name_length])
            if words[0] == "canopsis-deploy" and name not in parsers:
                assert words[1] in playbooks(ROOT)
            else:
                parsers[name].parse_args(words[name_length:])
            parsed_count += 1
    assert parsed_count > 100


def test_public_modules_have_their_names_and_the_extensions_load(tmp_path):
    rows = re.findall(r"^\| `(canopsis\.[\w.]+)` \| (.*) \|$", pages()["docs/extending.md"], re.MULTILINE)
    assert rows
    for module, names in rows:
        assert set(re.findall(r"`(\w+)`", names)) - REMOVED <= set(dir(import_module(module)))

    source, notifier, _, engine, *_ = examples = blocks("python", "docs/extending.md")
    for example in examples:
        exec(example, {"__name__": __name__})  # noqa: S102 - the examples of our own manual
    # Lay out the manual's package as pip would install it.
    for name, example in {"uptimekuma": source, "gotify": notifier, "tally": engine}.items():
        (tmp_path / "our_canopsis").mkdir(exist_ok=True)
        (tmp_path / "our_canopsis" / f"{name}.py").write_text(example)
    [entry_points] = blocks("toml", "docs/extending.md")
    (metadata := tmp_path / "our_canopsis-1.0.dist-info").mkdir()
    (metadata / "METADATA").write_text("Name: our_canopsis\nVersion: 1.0\n")
    (metadata / "entry_points.txt").write_text(re.sub(r'project\.entry-points\.|"', "", entry_points))
    (tmp_path / "load.py").write_text(
        "from canopsis.engines.registry import registry\n"
        "from canopsis.notifiers.notifier import notifiers\n"
        "from canopsis.sources.webhook import sources\n"
        "sources().things['uptimekuma'], notifiers().things['gotify'], registry()['tally'].engine({'most': 5}, 1)\n"
    )
    run("env", f"PYTHONPATH={ROOT}", sys.executable, str(tmp_path / "load.py"))


def test_roles_accept_their_entry_points_and_variables():
    options = {}
    for path, text in released("README.md", "docs", "roles").items():
        if path.endswith("argument_specs.yml"):
            before, now = (yaml.safe_load(specs)["argument_specs"] for specs in (text, (ROOT / path).read_text()))
            for entry_point in before.keys() - REMOVED:
                assert before[entry_point]["options"].keys() <= now[entry_point]["options"].keys(), path
                options |= now[entry_point]["options"]

    examples = [document for block in blocks("yaml") if "<<: *" not in block for document in yaml.safe_load_all(block)]
    given = [pair for example in examples if isinstance(example, dict) for pair in example.items()]
    given += re.findall(r" -e (\w+)=(\S+)", "\n".join(command_lines()))
    code = "".join((ROOT / name).read_text() for name in files("roles/*.yml", "roles/*.j2", "playbooks/*.yml"))
    for name, value in given:
        if name in options:
            assert ArgumentSpecValidator({name: options[name]}).validate({name: value}).error_messages == []
        elif str(name).startswith("canopsis_"):
            # Site-wide variables belong to no role, and Ansible accepts any name.
            assert re.search(rf"\b{name}\b", code), name


@pytest.mark.long
def test_the_python_client_runs(shell, tmp_path):
    (tmp_path / "example.py").write_text("\n".join(blocks("python", "docs/api/clients.md")))
    assert shell(f"PYTHONPATH={ROOT} {sys.executable} example.py").startswith("web1 disk / is at 95 %\n")


@pytest.mark.long
def test_configuration_files_apply_and_then_commands_and_api_calls_succeed(web, url, client, shell):
    items = configuration_items()
    by_id = {(item["kind"], item["id"]): item for item in PRESUPPOSED + items}
    # Several pages have an item of the same id, so each takes its turn among the others.
    for item in items:
        refused = send(web, "plan", [*(by_id | {(item["kind"], item["id"]): item}).values()]).refused
        assert not refused, "\n".join(f"{change.kind} {change.id}: {change.reason}" for change in refused)
    # No sender runs, so nothing goes to the receivers. But the web server would connect to Slack.
    kept = [item for item in PRESUPPOSED + items if "slack" not in str(item) and item["kind"] not in HIDE_EVENTS]
    applied = [*{(item["kind"], item["id"]): item for item in kept}.values()]

    def open_alarm(host, resource):
        client.send(host, resource, state="critical", perf_data="/=95%")
        eventually(lambda: list(client.list_alarms(component=host, resource=resource or None)))
        return next(client.list_alarms(component=host, resource=resource or None))

    for host, resource in (("db1", "disk"), ("db01", "disk"), ("web1", "http"), ("web", "disk"), ("sw-par-01", "")):
        open_alarm(host, resource)
    write_client_conf(web)
    prelude = [
        f"export CANOPSIS_PREFIX={web.prefix} PYTHONPATH={ROOT}",
        f"key={key_of('admin')} url={url}",
        f"exec <<< '{PASSWORD}'",
        f'canopsis() {{ {sys.executable} -m canopsis "$@"; }}',
        f"send-event() {{ {sys.executable} -c 'from canopsis.cli.send_event import main; exit(main())' \"$@\"; }}",
        'curl() { command curl "$@" --fail; }',
        *(line for line in command_lines("docs/api.md") if re.match(r"\w+\(\)", line)),
    ]
    failures = []
    for page in pages():
        lines = [line for line in command_lines(page) if RUNS.match(line) and not NEEDS_MORE.search(line)]
        if not lines:
            continue
        # An earlier page may have deleted an item, or acted on an alarm.
        assert send(web, "apply", applied).refused == []
        alarm, other_alarm = open_alarm("web2", page), open_alarm("web3", page)
        event_id = next(client.list_items("/events", component="db1"))["id"]
        event = {"connector": "shell", "connector_name": "me", "component": "web1", "state": 0}
        placeholders = {
            r"K7QX-27AB|0d9b…": alarm.id,
            r"M3RD-5XQA": other_alarm.id,
            r"8a1c…|9b1d…": event_id,
            r"\{…\}": json.dumps(event),
            r'"…"': f'"{PASSWORD}"',
            r"http://web1:8082": url,
            r"--fail-with-body": "",  # The prelude gives curl --fail, and it rejects the two together.
            r"\b203\d-": f"{date.today().year + 2}-",
            r"\bKEY\b": key_of("admin"),
            r"/stream\?.*": r"\g<0> --max-time 1 || (($? == 28))",
        }
        for line in lines:
            filled = line
            for pattern, value in placeholders.items():
                filled = re.sub(pattern, value, filled)
            try:
                shell("\n".join([*prelude, filled]))
            except AssertionError as error:
                failures.append(f"{page}: {line}\n{error}")
    assert not failures, "\n".join(failures)
