"""Follows a page of the manual in bash, against an installed site."""

import json
import os
import re
import select
import signal
import subprocess
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass

from canopsis.ops import wait
from canopsis.ops.config_files import files
from tests.site.local_site import BUILD_SECONDS, HOST, CommandResult, eventually
from tests.site.recipes.steps import File
from tests.support.checkout import ROOT
from tests.support.manual_sections import SITE_URL

OUTPUT_SECONDS = 120
"""How long a command is repeated until it shows what the page promises."""

_HTTP_STATUS = re.compile(r"^curl got HTTP (\d+)$", re.MULTILINE)
_MAIL_SERVER = re.compile(r"\bhost: [\w.]+\.(?:org|com)(?P<separator>, |\n)(port: \d+(?P=separator))?")


class Shell:
    """One bash process, so that variables and functions last from one command to the next."""

    def __init__(self, process, scratch, terminal):
        self._process, self._scratch = process, scratch
        self._keyboard, self._terminal = terminal

    def run(self, command, typed="", answer=""):
        """Run a command with ``typed`` as its standard input, or on a terminal if it has a question to ``answer``."""
        script, source, out, err = (self._scratch / name for name in ("command", "in", "out", "err"))
        script.write_text(command + "\n")
        source.write_text(typed)
        if answer:
            os.write(self._keyboard, f"{answer}\n".encode())
            source = os.ttyname(self._terminal)
        print(f"source {script} <{source} >{out} 2>{err}; echo $?", file=self._process.stdin, flush=True)
        has_ended = select.select([self._process.stdout], [], [], BUILD_SECONDS)[0]
        code = self._process.stdout.readline() if has_ended else ""
        assert code, f"{command}\nhangs, or has ended the shell:\n{out.read_text()}{err.read_text()}"
        return CommandResult(int(code), out.read_text(), err.read_text())


@contextmanager
def open_shell(home, scratch, environment):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    argv = ["bash", "-u", "-o", "pipefail"]
    terminal = os.openpty()
    with subprocess.Popen(argv, cwd=home, env=environment, start_new_session=True, **pipes) as process:
        try:
            yield Shell(process, scratch, terminal)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            for end in terminal:
                os.close(end)


@dataclass
class Expectation:
    """What a set-up knows about one command.

    Attributes:
        start: The beginning of the command. It applies to the next command that has it.
        before: A function that makes the situation which the page assumes at this point.
        typed: Its standard input.
        answer: What the reader replies to the question that it asks on a terminal.
        code: Its exit code.
        shows: Texts from the page that its output must have. It is repeated until it has them.
        after: A function that checks its effect.
    """

    start: str
    before: object = None
    typed: str = ""
    answer: str = ""
    code: int = 0
    shows: tuple[str, ...] = ()
    after: object = None


class Reader:
    """Somebody with an empty home folder and a shell on the host of a site.

    Attributes:
        values: What the reader puts in the place of each placeholder. A function is called when its value is needed.
        cleanup: Stops the servers that a set-up has started.
        last_output: The standard output of the previous command.
    """

    def __init__(self, *, site, mocks, shell, home, page):
        self.site, self.mocks, self.shell, self.home, self.page = site, mocks, shell, home, page
        self.cleanup, self.last_output = ExitStack(), ""
        self._expectations = []
        client = files.client(site.prefix)
        self.url, self.key = client.urls[0], client.authkey
        self.values = {
            SITE_URL: self.url,
            "KEY": self.key,
            "/opt/canopsis": str(site.prefix.path),
            "./build-install.sh": str(ROOT / "build-install.sh"),
            "~/canopsis/bin": f"{site.prefix.path}/bin",
            "https://chat.example.org": mocks.web.url,
        }
        # Without --fail, curl exits with 0 after an HTTP error.
        (home / ".curlrc").write_text(
            'write-out = "%{stderr}\\ncurl got HTTP %{http_code}\\n"\n'
            f'proxy = "{mocks.web.url}"\nnoproxy = "{HOST}"\n'
        )

    # --- for set-ups

    def expect(self, start, **details):
        self._expectations.append(Expectation(start, **details))

    def call(self, method, path, body=None):
        return self.site.api.data(method, f"/api/v1/{path}", None if body is None else json.dumps(body).encode())

    def run(self, command, typed=""):
        """Run a command that the page takes for granted, and return its output."""
        result = self.shell.run(self.fill_in(command), typed)
        assert result.code == 0, f"{command}\n{result.text}"
        return result.out

    def save(self, name, content):
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(self.fill_in(content))
        return path

    def send(self, component, resource=None, state=2, **fields):
        event = {"connector": "nagios", "connector_name": "poller1", "component": component, "state": state}
        event |= {"resource": resource} if resource else {}
        return self.call("POST", "events", event | {"output": "it fails"} | fields)[0]["event_id"]

    def open_alarm(self, component, resource=None, **fields):
        self.send(component, resource, **fields)
        return self.await_alarm(component, resource)

    def await_alarm(self, component, resource=None):
        def find_alarms():
            alarms = self.site.listed("alarms", component=component)
            return [alarm for alarm in alarms if (alarm.get("resource") or None) == resource]

        return eventually(find_alarms, 60, f"{component} has an alarm")[0]

    def find_in_output(self, pattern):
        """Return a function that copies a value from the output of the previous command."""
        return lambda: re.search(pattern, self.last_output)[1]

    # --- following the page

    def fill_in(self, text):
        for placeholder, value in self.values.items():
            pattern = re.compile(rf"(?<![\w$]){re.escape(placeholder)}(?![\w=])")
            if pattern.search(text):
                text = (value() if callable(value) else value).join(pattern.split(text))
        # Mail does not pass through the site's proxy, which keeps all other messages on this machine.
        local_server = (f"host: {HOST}", f"port: {self.mocks.smtp_port}", f"ca_file: {self.mocks.ca_file}", "")
        return _MAIL_SERVER.sub(lambda server: server["separator"].join(local_server), text)

    def follow(self, steps):
        for step in steps:
            if isinstance(step, File):
                self.save(step.name, step.content)
            else:
                self._type(step)
        assert not self._expectations, f"the page has no commands for {self._expectations}"

    def _type(self, command):
        expectation = self._take_expectation(command)
        assert expectation.shows or not command.output, f"name the stable parts of the output of {command.text}"
        for text in expectation.shows:
            assert _squeeze(text) in _squeeze(command.output or self.page), f"the page does not show {text!r}"
        if expectation.before:
            expectation.before()
        script, results = self.fill_in(command.text), []

        def works():
            results.append(self.shell.run(script, expectation.typed, expectation.answer))
            return not find_problem(results[-1], expectation, command.response)

        if not works() and expectation.shows:
            wait.until(works, OUTPUT_SECONDS)
        result = results[-1]
        problem = find_problem(result, expectation, command.response)
        assert not problem, f"the block at line {command.block_line}: {problem}\n$ {script}\n{result.text[-4000:]}"
        self.last_output = result.out
        if expectation.after:
            expectation.after()

    def _take_expectation(self, command):
        for expectation in self._expectations:
            if command.text.startswith(expectation.start):
                self._expectations.remove(expectation)
                return expectation
        return Expectation(command.text)


def find_problem(result, expectation, printed_response=""):
    """Return how the result of a command differs from what the page shows, or None."""
    if result.code != expectation.code:
        return f"the exit code is {result.code}"
    statuses = [int(status) for status in _HTTP_STATUS.findall(result.err)]
    if statuses and statuses[-1] >= 400:
        return f"the HTTP status is {statuses[-1]}"
    if printed_response[:3].isdigit() and statuses[-1:] != [int(printed_response[:3])]:
        return f"the HTTP status is not {printed_response[:3]}"
    # Ids and counts vary, but the names of fields and their words do not.
    stable_parts = re.findall(r'"\w+":(?:true|false|"[a-z]+")?', printed_response)
    for text in (*stable_parts, *expectation.shows):
        if _squeeze(text) not in _squeeze(result.text):
            return f"the output lacks {text!r}"
    return None


def _squeeze(text):
    return " ".join(text.split())
