"""Extracts the command lines from the manual of release 7970308, and runs them in a shell."""

import json
import re
import time
import uuid
from contextlib import suppress

from tests.site.local_site import COMMAND_SECONDS, HOST, eventually, run
from tests.site.old_program import PASSWORD, check, fields
from tests.support.checkout import git

RELEASE = "7970308"
PROGRAM = (
    r"(\S*/)?(canopsis(-deploy)?|service|hypcontrol|send-event|curl|rabbitmqctl|ansible-\w+|[\w-]+\.sh) |-e \S"
    r"|(update|remove) --"
)
PARSED = {
    r"canopsis prove": "kills servers for minutes, on other hosts too; test_prove.py runs it",
    r"\S*build-install.sh|(update|remove) --": "builds or removes a site; test_packages.py runs the verbs",
    r"canopsis-deploy (?!init|secrets)|ansible-playbook (-i|\S*uninstall)|-e ": "needs other hosts, or destroys",
}
LEFT_OUT = {
    r"(url|key)=|export |cd ~|cd mysite|(get|post)\(\)": "prepares the shell, as Reader does",
    r"sudo|ssh|scp|cp |mkdir|apt-get|python3 -m venv|\S*pip |ansible-vault|service ssh": "another program's command",
    r"rabbitmqctl (set|delete)|\S*python - ": "a server's own command, which blocks senders or cannot be undone",
    r"\./run-tests.sh|PYTHONPATH": "develops Canopsis, and uses no site",
    r"curl --cacert": "needs a site with TLS, and names no path",
    r"amtool": "is no part of a site; tests/servers/api/test_alertmanager.py runs it",
}
KINDS = ("notification-rules", "event-filters", "tables", "mappers", "views", "me/keys", "users", "roles")
RESTARTS = r"(service|hypcontrol) .*(start|stop)$"
RECENT = r"\.(before|after|counters|sources)\."
"""Fields of the audit trail and the status whose content depends on what happened last."""

SHELL = """cd
curl() { command curl -w '%{stderr}HTTP %{http_code} %{content_type}' "$@"; }
ansible-playbook() { env -C "$checkout" ansible-playbook "$@"; }
canopsis-deploy() { PYTHONPATH=$checkout python -Bc 'from canopsis.cli.deploy import main; exit(main())' "$@"; }
"""


def released(pattern):
    """Return the text of the release's files whose path matches, by path."""
    names = [name for name in git("ls-tree", "-r", "--name-only", RELEASE).split() if re.fullmatch(pattern, name)]
    assert names, f"this clone lacks the commit {RELEASE}: git fetch --unshallow"
    return {name: git("show", f"{RELEASE}:{name}") for name in names}


def pages():
    return released(r"README\.md|docs/.*\.md|roles/\w+/README\.md")


def matches(patterns, line):
    return any(re.match(pattern, line) for pattern in patterns)


def lines(page):
    """Yield every line of a page's shell blocks, and every call of one of our programs elsewhere in it."""
    for language, block, span in re.findall(r"```(\w*)\n(.*?)```|`([^`]+)`", page, re.DOTALL):
        if re.match(PROGRAM, span):
            *words, last = span.split()
            yield from (" ".join([*words, choice]) for choice in last.split("|"))
        line = ""
        for part in re.sub(r"\\\n|<<'PY'.*", "", block, flags=re.DOTALL).splitlines():
            line += re.sub(r"^\$ |(^|\s+)#.*", "", part)
            if language not in ("sh", "bash", "console") and not re.match(r"canopsis \w+ --", line):
                line = ""
            if line and line.count("'") % 2 == 0:
                yield line
                line = ""


class Reader:
    """Runs the command lines on ``site`` with the playbooks of ``checkout``. ``host`` replaces the example host."""

    def __init__(self, site, checkout, host):
        self.site, self.program, self.host = site, site.program, host
        self.folder = site.prefix.path.with_name(host)
        self.url, self.last = f"http://{HOST}:{site.port}", {}
        self.checkout = self.folder.parents[1] / checkout
        self.functions = [line for line in lines(pages()["docs/api.md"]) if re.match(r"\w+\(\)", line)]

    def read(self):
        """Return exit code, HTTP status and the fields of the answer, by line."""
        self.folder.mkdir()
        self.folder.chmod(0o777)
        self.program.alarm(self.host, "load", connector="shell", connector_name="me", perf_data="load=1")
        self.program.alarm(f"{self.host}-awake", "load", connector="shell")
        seen, restarts, before = {}, [], self._stored()
        for name, page in pages().items():
            ours = [line for line in lines(page) if not matches(PARSED | LEFT_OUT, line)]
            restarts += [line for line in ours if re.match(RESTARTS, line)]
            self._write_files(page)
            for line in ours:
                # rules.yml is another file on each page.
                key = f"{line} of {name}" if "rules.yml" in line else line
                if key not in seen and line not in restarts:
                    seen[key] = self._type(line)
            for path in self._stored():
                if path not in before:
                    self.program.call("DELETE", path)
        for line in dict.fromkeys(restarts):
            seen[line] = self._type(line) | {f"then status {self.site.command('hypcontrol', 'status').code}"}
            self.site.good("hypcontrol", "start")
        self.site.ready()
        return seen

    def _stored(self):
        return [f"{kind}/{document['id']}" for kind in KINDS for document in self.site.listed(kind)]

    def _write_files(self, page):
        # Only the first two examples: a later one drops all events.
        rules = "---\n".join(re.findall(r"```yaml\n((?:kind:|# roles).*?)```", page, re.DOTALL)[:2])
        down = {"heartbeat": {"status": 0, "msg": "timeout"}, "monitor": {"name": "shop", "hostname": "web1"}}
        files = dict.fromkeys(("rules.yml", "roles.yml", "kuma.yml"), rules)
        for name, text in (
            files | {"event.json": json.dumps(check("web1", "disk")), "down.json": json.dumps(down)}
        ).items():
            (self.folder / name).write_text(self._filled(text))

    def _type(self, line):
        if user := re.match(r"canopsis (?:key \w+|user (?!ensure)\w+) (\w+)", line):
            self.program.call("PUT", f"users/{user[1]}", {"roles": ["operator"]})
        if re.search("status|health", line):
            # Dead letters make a site unhealthy for five minutes.
            eventually(lambda: self.site.one("status")["healthy"], 330, "the site is healthy")
        shape = self._shape(self._filled(line))
        if re.match(r"canopsis (alarms|status|\S+ list)", line):
            # Tables are for people, and may be reworded.
            shape |= self._shape(f"{line} --json")
        return {field for field in shape if not re.search(RECENT, field)}

    def _shape(self, line):
        root = self.site.prefix.path
        shell = {
            "PATH": f"{root}/bin:{root}/opt/canopsis/current/bin:{root}/opt/controller/current/bin:/usr/bin:/bin",
            "HOME": str(self.folder),
            "LANG": "C.UTF-8",
            "CANOPSIS_PREFIX": str(root),
            "CANOPSIS_PORT_BASE": str(self.site.port),
            "checkout": str(self.checkout),
            "url": self.url,
            "key": self.program.key,
        }
        script = "\n".join([SHELL, *self.functions, line])
        done = run([*self.site.as_user, "bash", "-ec", script], shell, COMMAND_SECONDS, PASSWORD)
        shape = {f"exit {done.code}", *re.findall(r"HTTP \d+ \S+", done.err)} | ({"output"} if done.out else set())
        # The same failure before and after the update would prove nothing.
        assert done.code == 0 and not re.search(r"HTTP [45]", done.err), f"{line}\n{done.text}"
        self.last |= re.findall(r'"(\w+_id)": ?"(\w+)"', done.out)
        with suppress(ValueError):
            answer = json.loads(done.out)
            shape |= set(answer["paths"]) if "openapi" in line else fields(answer)
        return shape

    def _filled(self, text):
        """Replace placeholders, example ids and example hosts by what this site has."""
        event = json.dumps(check(self.host, "example"), ensure_ascii=False)
        hook = json.dumps({"on": ["opened"], "pattern": {"state": 2}, "settings": {"url": self.url}})[1:-1]
        for pattern, value in {
            r"https://[\w.]*example[\w.]*": f"{self.url}/no/receiver",
            # The release itself failed on these two examples.
            r"\non:": '\n"on":',
            r'"id": "owners"': r'\g<0>, "rows": {}',
            r"^/opt/canopsis/bin/": "",
            r"^canopsis-deploy secrets": r"cd mysite; \g<0>",
            r"^canopsis (api|audit|check|key|key make|role|rules|user)$": r"\g<0> --help",
            r"act ACTION": "act ack 0d9b…",
            r"act snooze --component web1": r"\g<0>-awake --yes",
            r'"id": "ann"': '"id": "anne"',
            r"service NAME": "service collectd",
            r"explain KEY": "explain beat_interval",
            r"engine:tally": "engine:alarm",
            r"show ID": "show before",
            r"replay ID": "replay 5e0f…",
            r"forget HOST": lambda _: f"forget {self.site.one('status')['engines'][0]['host']}",
            r".*/stream.*": r"\g<0> --max-time 3 || (($? == 28))",
            r'"admin"': '"before"',
            r'"…"': f'"{PASSWORD}"',
            r"2027-": f"{time.gmtime().tm_year + 2}-",
            r'7f3a…|web1(?!":)': self.host,
            r'\{…\}, "fields": \{…\}': '{"door": "hall"}, "fields": {"component": "$.door", "state": "2"}',
            r'"webhook", …': f'"webhook", {hook}',
            r'"\{\\"component.*…\}"': lambda _: json.dumps(event),
            r"\{…\}": event,
            r"\w+/steps\?older=5f1e…": self._older_steps,
            r"\b([0-9a-f]{4})(\w*…|\w{24}6071)": lambda found: self._id(found[1]),
        }.items():
            text = re.sub(pattern, value, text)
        return text

    def _older_steps(self, _):
        with self.site.database() as db:
            alarm = db.alarms.find_one({"component": "before", "resource": "flips"})
        return f"{alarm['_id']}/steps?older={alarm['older']}"

    def _id(self, example):
        name = uuid.uuid4().hex
        if example in ("0d9b", "77aa", "2f1c"):
            return self.program.alarm(self.host, name, connector="shell")
        if example in ("8a1c", "9b1d"):
            return self.program.first(f"events?component={self.host}&resource=load")["_id"]
        if example == "5e0f":
            return self.program.dead_letter(name)
        if example == "8a33":
            return self.program.first("notifications?state=failed&rule=before")["_id"]
        assert example == "c0de"
        return self.last["task_id"]
