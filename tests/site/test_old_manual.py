"""Checks the commands and variables of release 7970308 that a local site cannot run. See also test_update.py."""

import re
import shlex
import subprocess

import pytest
import yaml

from canopsis.cli import prove
from canopsis.deploy.playbooks import playbooks
from tests.site.old_manual import PARSED, lines, matches, pages, released
from tests.support.checkout import ROOT, files

pytestmark = pytest.mark.long

WIDENED = {
    *("environment_packages", "environment_web_urls", "mongodb_binary"),
    # The secret that the site uses, which differs from the variable only during a rotation.
    *("collectd_amqp_password", "environment_web_authkey", "smoke_authkey", "webserver_commands_authkey"),
    # They also cover an installed collection, and a local site that root creates.
    *("environment_source", "environment_manage_user"),
    # It differs only with engines_runner, which is off by default.
    "engines_running",
    # It differs only with canopsis_site_name, which earlier inventories do not set.
    "webserver_url",
    # It listed Debian 12 and 13, and now accepts any system.
    "preflight_systems",
    # docs/upgrade.md has a step for each.
    *("engines_chain", "mongodb_listen"),
}
"""Defaults that also follow a newer choice or variable; test_update.py builds sites with them."""


def parsed(start):
    command_lines = {line for page in pages().values() for line in lines(page) if matches(PARSED, line)}
    calls = [shlex.split(line) for line in sorted(command_lines) if re.match(start, line)]
    assert calls
    return calls


def output(*command):
    return subprocess.check_output(command, cwd=ROOT, stdin=subprocess.DEVNULL, text=True)


def test_prove_accepts_the_command_lines_of_earlier_manuals():
    for words in parsed("canopsis prove"):
        prove._parse(words[2:])


def test_the_build_script_accepts_the_command_lines_of_earlier_manuals():
    script = 'for part in packages/lib/*.sh; do . "$part"; done; parse "$@"; [[ ! $VERB ]] || type "verb_$VERB"'
    for words in parsed(r"\S*build-install|update|remove"):
        output("env", f"HERE={ROOT}", "bash", "-ec", script, "-", *words[words[0].endswith(".sh") :])


def test_every_playbook_and_tag_of_earlier_manuals_still_exists():
    verbs = [name.removeprefix("playbooks/").removesuffix(".yml") for name in released(r"playbooks/[\w-]+\.yml")]
    output("ansible-playbook", "--syntax-check", *(playbooks(ROOT)[verb].path for verb in verbs))
    tags = set(re.findall(r"^\| `(\w+)`", pages()["docs/tags.md"], re.MULTILINE))
    listed = re.findall(r"TAGS: (.*)", output("ansible-playbook", "--list-tags", "site.yml"))
    assert set() < tags <= set(re.findall(r"\w+", str(listed)))


def test_documented_variables_outside_the_specifications_are_still_read():
    """Ansible accepts any name after -e or in an inventory, so a parser cannot tell."""

    def names(texts):
        return set(
            re.findall(r"\b(?:canopsis|health|preflight|rabbitmq|tls)_\w+", re.sub(r"# .*", "", "\n".join(texts)))
        )

    code = r"(roles|playbooks)/.*\.(yml|j2)"
    now = names((ROOT / name).read_text() for name in files() if re.fullmatch(code, name))
    assert set() < names(pages().values()) & names(released(code).values()) <= now


def narrowed(old, new, path):
    """Yield the options of ``new`` that refuse what ``old`` accepted, or have another default."""
    yield from (f"{path} {name} is new and required" for name in new.keys() - old.keys() if new[name].get("required"))
    for name, was in old.items():
        now = new.get(name, {"type": "(missing)"})
        if (
            any(was.get(key) != now.get(key) for key in ("type", "elements", "default"))
            or now.get("required", False) > was.get("required", False)
            or ("choices" in now and not set(was.get("choices", [None])) <= set(now["choices"]))
        ):
            yield f"{path} {name}: {was} became {now}"
        yield from narrowed(was.get("options", {}), now.get("options", {}), f"{path} {name}")


def then_and_now(name):
    for path, text in released(rf"roles/\w+/{name}").items():
        yield path, yaml.safe_load(text), yaml.safe_load((ROOT / path).read_text())


def test_every_role_variable_keeps_its_type_and_choices():
    for path, old, new in then_and_now("meta/argument_specs.yml"):
        assert list(narrowed(old["argument_specs"], new["argument_specs"], path)) == []


def test_every_role_variable_keeps_its_default():
    for path, old, new in then_and_now("defaults/main.yml"):
        assert old.keys() <= new.keys(), path
        assert {name: (old[name], new[name]) for name in old.keys() - WIDENED if old[name] != new[name]} == {}
