"""``rotate-secrets``: makes new secrets, runs the playbook, and forgets the old ones when every host has moved."""

from __future__ import annotations

import fcntl
import json
import os
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from canopsis.deploy.playbooks import Call
from canopsis.deploy.secrets import Planner, load_planner, read
from canopsis.deploy.vault import Vault
from canopsis.errors import SiteError

VERB = "rotate-secrets"
PLANNING = Path("playbooks", "parts", "rotation-plan.yml")
PREVIOUS = "rotate_previous."
"""Begins the name of a value that is being replaced, as the planner reads the file."""

_STOPPED = (
    "The rotation is not finished, and the site goes on. Mend what failed or bring the host back, then run the same "
    "command again: it goes on with the same values."
)


@dataclass(frozen=True, slots=True)
class Report:
    """What the playbook says: digests of the secrets ``lacking`` a new value, steps ``left``, a local site's file."""

    lacking: Mapping[str, str]
    left: list[str]
    file: str
    dry: bool = False


@dataclass(frozen=True, slots=True)
class Rotation:
    """The rotation that ``call`` does and ``planning`` plans; ``file`` has the secrets of its inventory."""

    home: Path
    vault: Vault
    file: Path
    planning: Call
    call: Call
    say: Callable[[str], None]

    def run(self) -> int:
        """Do it, or in a dry run only plan it; return the exit code of Ansible. Raises SiteError."""
        with _alone(self.vault.site.config):
            code, plan = self._play(self.planning, {"rotate_until": "plan"})
            if plan is None or plan.dry:
                return code
            file = Path(plan.file or self.file)
            self._make(file, plan.lacking)
            code, done = self._play(self.call, {}) if plan.left else (code, plan)
            if done is None:
                self.say(_STOPPED)
            elif done.left:
                self.say(f"Steps left: {', '.join(done.left)}. Finish with: canopsis-deploy {VERB}")
            else:
                self._forget(file)
            return code

    def _play(self, call: Call, variables: Mapping[str, str]) -> tuple[int, Report | None]:
        """Return the exit code of the playbook, and its report when it got to its end."""
        with tempfile.TemporaryDirectory(prefix="canopsis-rotation.") as folder:
            path = Path(folder, "report.json")
            more = json.dumps({**variables, "rotate_report": str(path)})
            command = [*call.arguments, "--extra-vars", more]
            code = subprocess.run(command, env=self.vault.site.environ(), check=False).returncode
            if code or not path.exists():
                return max(code, 1), None
            return code, Report(**json.loads(path.read_text(encoding="utf-8")))

    def _make(self, file: Path, lacking: Mapping[str, str]) -> None:
        if lacking:
            planner = load_planner(self.home)
            self.vault.write(file, planner.render(renewed(planner, read(planner, self.vault, file), lacking, file)))
            self.say(f"{file}: made new values of {', '.join(lacking)}; the old ones stay there until the end")

    def _forget(self, file: Path) -> None:
        planner = load_planner(self.home)
        # A file of the operator's own may be any YAML.
        text = self.vault.read(file)
        try:
            secrets = planner.parse(text)
        except ValueError:
            secrets = {}
        kept = {name: value for name, value in secrets.items() if not name.startswith(PREVIOUS)}
        if kept != secrets:
            self.vault.write(file, planner.render(kept))
        self.say(f"The rotation is finished.{f' Back up {file} again.' if kept != secrets else ''}")


def renewed(planner: Planner, secrets: Mapping[str, str], lacking: Mapping[str, str], file: Path) -> dict[str, str]:
    """Return ``secrets`` with new values for ``lacking``, and the old beside them.

    ``lacking`` has the digests of the values in effect. Raises SiteError where those are not the ones of ``file``.
    """
    foreign = [name for name, digest in lacking.items() if planner.digest(name, secrets.get(name, "")) != digest]
    if foreign:
        raise SiteError(
            f"nothing was changed: the site takes {', '.join(foreign)} from elsewhere than {file}. "
            "Give new values there and the old ones in rotate_previous, as docs/secrets.md says"
        )
    kinds = planner.needed(("mongodb", "rabbitmq", "webserver"), "", "")
    kept = {(PREVIOUS if name in lacking else "") + name: value for name, value in secrets.items()}
    return planner.complete(kept, {name: kinds[name] for name in lacking}, os.urandom)


@contextmanager
def _alone(config: Path) -> Iterator[None]:
    """Keep a second command from making other values meanwhile. Raises SiteError."""
    with config.open("rb") as opened:
        try:
            fcntl.flock(opened, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise SiteError(f"another {VERB} runs in {config.parent}: wait until it ends") from error
        yield
