"""Builds a local site as the README describes, runs its commands, and removes it."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import cached_property
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

from canopsis.client.apiclient import PREFIX as API
from canopsis.client.apiclient import Api, ApiResponse
from canopsis.engines.chain import default_chain
from canopsis.ops import wait
from canopsis.ops.config_files import files, settings
from canopsis.ops.host.supervisor import RUNNING, Program, Supervisor
from canopsis.ops.prefix import Prefix
from canopsis.store.mongo.client import Store, opened
from canopsis.transport.connection import Connection, connect
from tests.support.checkout import ROOT
from tests.support.servers import reserve_block

CHECKOUT = ROOT
HOST = "127.0.0.1"
PORTS = 32
"""A site uses its base port and those that follow."""

BUILD_SECONDS = 600
COMMAND_SECONDS = 400


def quick() -> dict[str, object]:
    """Return role variables that shorten the site's delays for tests."""
    delays = {"resolve_delay": "3s", "cancel_resolve_delay": "3s"}
    chain = [
        {
            "name": engine.name,
            "process": engine.process,
            "next": list(engine.next),
            "beat_interval": "2s",
            "options": delays if engine.name == "alarm" else {},
        }
        for engine in default_chain().engines
    ]
    return {"engines_chain": chain}


@dataclass(frozen=True, slots=True)
class CommandResult:
    """The exit code, stdout and stderr of a finished command."""

    code: int
    out: str
    err: str

    @property
    def text(self) -> str:
        """The combined stdout and stderr."""
        return self.out + self.err


@dataclass
class LocalSite:
    """The site in ``prefix``, whose ports begin at ``port``."""

    prefix: Prefix
    port: int
    variables: Mapping[str, object] = field(default_factory=dict)
    """Role variables in addition to those of ``quick``."""

    @classmethod
    def at(cls, folder: Path) -> LocalSite:
        """Return the site that is in ``folder``."""
        prefix = Prefix(folder)
        port = urlsplit(files.client(prefix).urls[0]).port
        assert port is not None, "the URL in etc/client.conf has no port"
        return cls(prefix, port)

    # --- building

    def build(self, *arguments: str) -> CommandResult:
        """Run ``build-install.sh`` with the test variables. It must succeed."""
        command = [str(CHECKOUT / "build-install.sh"), *arguments]
        # A private file, as the manual advises: the user of root's site cannot read it.
        with tempfile.NamedTemporaryFile(suffix=".json") as variables:
            Path(variables.name).write_text(json.dumps({**quick(), **self.variables}))
            if not arguments:
                command += ["--", "--extra-vars", f"@{variables.name}"]
            done = run(command, self.environment(), BUILD_SECONDS)
        assert done.code == 0, f"{command} ended with {done.code}:\n{done.text[-6000:]}"
        return done

    def remove(self):
        """Remove the site, and fail if any of its processes is still running."""
        self.build("remove", "--yes")
        left = processes_of(self.prefix.path)
        assert not left, f"still running after the removal: {left}"

    def keep_logs(self):
        """Copy the site's logs to the log folder of the test run."""
        kept = CHECKOUT / "log" / "tests" / f"site-{self.port}"
        shutil.rmtree(kept, ignore_errors=True)
        shutil.copytree(self.prefix.log, kept, ignore_dangling_symlinks=True)

    def environment(self) -> dict[str, str]:
        """Return the current environment plus the site's location."""
        ours = ("PYTHONPATH", "VIRTUAL_ENV", "ANSIBLE_")
        kept = {name: value for name, value in os.environ.items() if not name.startswith(ours)}
        return kept | {"CANOPSIS_PREFIX": str(self.prefix.path), "CANOPSIS_PORT_BASE": str(self.port)}

    # --- commands

    def command(
        self, name: str, *arguments: str, given: str | None = None, timeout: float = COMMAND_SECONDS
    ) -> CommandResult:
        """Run a command from the site's ``bin/`` without the test's environment."""
        shell = {"PATH": "/usr/local/bin:/usr/bin:/bin", "HOME": os.environ.get("HOME", "/"), "LANG": "C.UTF-8"}
        return run([str(self.prefix.path / "bin" / name), *arguments], shell, timeout, given)

    def good(self, name: str, *arguments: str, given: str | None = None) -> str:
        """Run a command that must succeed, and return its output."""
        done = self.command(name, *arguments, given=given)
        assert done.code == 0, f"{name} {' '.join(arguments)} ended with {done.code}:\n{done.text}"
        return done.out

    def good_json(self, name: str, *arguments: str) -> Any:
        """Run a command that must succeed, and return its parsed JSON output."""
        return json.loads(self.good(name, *arguments))

    # --- the API

    @cached_property
    def api(self) -> Api:
        """The API with the key of the site."""
        return Api(files.client(self.prefix))

    def ask(self, method: str, path: str, body: bytes | None = None, **query: object) -> ApiResponse:
        """Return the API response, whatever its status."""
        return self.api.call(method, f"{API}/{path}", body, query=query)

    def listed(self, path: str, **query: object) -> list[dict[str, Any]]:
        """Return the ``data`` of a list request, which must succeed."""
        documents = self.api.data("GET", f"{API}/{path}", query=query)
        assert isinstance(documents, list), f"{path}?{urlencode(query)} is no list: {documents!r}"
        return documents

    def one(self, path: str) -> dict[str, Any]:
        """Return the single item at ``path``. The request must succeed."""
        (document,) = self.listed(path)
        return document

    # --- servers and processes

    @contextmanager
    def database(self) -> Iterator[Store]:
        """Yield the database, opened with the engines' settings."""
        with opened(settings.storage(self.prefix, "engines")) as db:
            yield db

    @contextmanager
    def broker(self) -> Iterator[Connection]:
        """Yield a broker connection with the engines' settings."""
        connection = connect(settings.amqp(self.prefix, "engines"), "canopsis-test")
        try:
            yield connection
        finally:
            connection.close()

    def programs(self) -> dict[str, Program]:
        """Return what supervisord knows of every program, by name."""
        return {program.name: program for program in Supervisor(self.prefix.socket).programs()}

    def engines(self) -> dict[str, int]:
        """Return the process id of each engine process."""
        return {name: program.pid for name, program in self.programs().items() if name.startswith("engine-")}

    def pid(self, program: str) -> int:
        """Return the process id of a program that runs."""
        program_state = self.programs()[program]
        assert program_state.state == RUNNING, f"{program} is {program_state.state}: {program_state.description}"
        return program_state.pid

    def kill(self, program: str) -> int:
        """Kill a program and everything it started; return its process id."""
        pid = self.pid(program)
        send_signal([pid, *descendants(pid)], signal.SIGKILL)
        return pid

    def runs_again(self, program: str, old: int, timeout: float = 120.0):
        """Wait until supervisord has restarted ``program`` with a pid other than ``old``."""

        def again() -> bool:
            program_state = self.programs()[program]
            return program_state.state == RUNNING and program_state.pid != old

        eventually(again, timeout, f"{program} runs again")

    def ready(self, timeout: float = 120.0):
        """Wait until the API says that broker and database answer, and engines hold every partition."""
        eventually(lambda: status_of(self.port, "/api/v1/readyz") == 200, timeout, "/readyz answers 200")
        eventually(self.partitions_held, timeout, "every partition has a holder")

    def partitions_held(self) -> bool:
        """Return whether every partition has a worker."""
        response = self.ask("GET", "status")
        if not response.good:
            return False
        (status,) = response.json()["data"]
        held = {partition["partition"] for partition in status["partitions"] if partition["process"] == "worker"}
        return held == set(range(settings.chain(self.prefix).partitions))


def run(command: Sequence[str], env: Mapping[str, str], timeout: float, given: str | None = None) -> CommandResult:
    """Run a command to its end."""
    source = {"stdin": subprocess.DEVNULL} if given is None else {"input": given}
    done = subprocess.run(
        command,
        env=dict(env),
        cwd=CHECKOUT,
        timeout=timeout,
        capture_output=True,
        text=True,
        check=False,
        **source,
    )
    return CommandResult(done.returncode, done.stdout, done.stderr)


def eventually(probe: Callable[[], object], timeout: float, what: str) -> Any:
    """Wait until ``probe`` returns something true and return it; fail the test after ``timeout`` seconds."""
    answer = wait.until(probe, timeout)
    assert answer, f"not within {timeout:g} s: {what}; the last answer is {answer!r}"
    return answer


def status_of(port: int, path: str) -> int:
    """Return the HTTP status of ``path``, or 0 if the server is unreachable."""
    connection = HTTPConnection(HOST, port, timeout=10)
    try:
        connection.request("GET", path)
        return connection.getresponse().status
    except OSError, HTTPException:
        return 0
    finally:
        connection.close()


def free_ports() -> int:
    """Return the first of ``PORTS`` consecutive free loopback ports."""
    # A site that is being built has not bound its ports yet, so a free port may still be another test's.
    for base in range(24_000, 32_000, PORTS):
        if reserve_block(base) and all(_free(port) for port in range(base, base + PORTS)):
            return base
    raise AssertionError(f"no {PORTS} free ports in a row between 24000 and 32000")


def _free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((HOST, port))
        except OSError:
            return False
    return True


def send_signal(pids, number):
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def descendants(pid: int) -> list[int]:
    """Return the living processes that ``pid`` and its children started."""
    children: dict[int, list[int]] = {}
    for entry in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            fields = entry.read_text().rpartition(")")[2].split()
            children.setdefault(int(fields[1]), []).append(int(entry.parent.name))
    pids, queue = [], [pid]
    while queue:
        born = children.get(queue.pop(), [])
        pids += born
        queue += born
    return pids


def processes_of(folder: Path) -> dict[int, str]:
    """Return the command lines of processes that name a path in ``folder``, by process id."""
    command_lines = {}
    mark = re.compile(re.escape(f"{folder}/"))
    for entry in Path("/proc").glob("[0-9]*/cmdline"):
        with suppress(OSError):
            line = entry.read_bytes().replace(b"\0", b" ").decode(errors="replace").strip()
            if mark.search(line) and int(entry.parent.name) != os.getpid():
                command_lines[int(entry.parent.name)] = line
    return command_lines
