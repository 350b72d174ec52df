#!/usr/bin/python
"""Give a broker that runs another cookie."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.canopsis_wait import await_true

DOCUMENTATION = r"""
---
module: canopsis_cookie
short_description: Change Erlang's cookie while the broker runs
description:
  - The node takes the new cookie and keeps its connections, so the cluster needs no full stop.
  - A node that is not up yet starts again, because with the old cookie it may have found no peer.
  - Does nothing where no node runs or the file is right; canopsis_files writes the file then.
options:
  prefix: {description: The prefix of the site., type: path, required: true}
  node: {description: Name of the node on this host., type: str, required: true}
  cookie: {description: The wanted cookie., type: str, required: true}
  timeout: {description: Seconds to wait for a node that runs., type: float, default: 180}
author: [Canopsis]
"""

EXAMPLES = r"""
- name: Hand the cookie over
  canopsis_cookie:
    prefix: /opt/canopsis
    node: rabbit@one
    cookie: "{{ rabbitmq_erlang_cookie }}"
"""

RETURN = r"""
steps:
  description: What was done.
  type: list
  elements: str
  returned: always
"""

ARGUMENTS: dict[str, Any] = {
    "prefix": {"type": "path", "required": True},
    "node": {"type": "str", "required": True},
    "cookie": {"type": "str", "required": True, "no_log": True},
    "timeout": {"type": "float", "default": 180},
}
COMMAND_SECONDS = 180.0
# The node renames the file itself: whenever the run is cut off, the tools find the cookie that the node has.
_TAKE = """
File = filename:join(os:getenv("HOME"), ".erlang.cookie"), {ok, Cookie} = file:read_file(File ++ ".next"),
ok = file:rename(File ++ ".next", File), erlang:set_cookie(node(), binary_to_atom(Cookie, latin1)),
rabbit:is_running() orelse erlang:halt(1).
"""


class RefusedError(Exception):
    """The node runs and does not answer; the text says why and what to do."""


class Node:
    """The broker on this host. ``said`` is why it did not answer last."""

    def __init__(self, params: dict[str, Any]) -> None:
        self.params, self.prefix, self.said = params, Path(params["prefix"]), ""

    def runs(self) -> bool:
        """Tell whether its program does."""
        command = [str(self.prefix / "bin/service"), "rabbitmq-server", "status"]
        return subprocess.run(command, capture_output=True, timeout=COMMAND_SECONDS, check=False).returncode == 0

    def does(self, expression: str, **variables: str) -> bool:
        """Tell whether it answers ``expression``; ``variables`` are added to the environment of the tool."""
        control = self.prefix / "opt/rabbitmq-server/current/sbin/rabbitmqctl"
        command = [str(control), "--quiet", "-n", self.params["node"], "eval", expression]
        how: dict[str, Any] = {"capture_output": True, "text": True, "timeout": COMMAND_SECONDS}
        done = subprocess.run(command, env=os.environ | variables, stdin=subprocess.DEVNULL, check=False, **how)
        self.said = " ".join((done.stderr or done.stdout).split())[:300]
        return done.returncode == 0

    def hand_over(self, file: Path) -> None:
        """Return when it has the cookie, or does not run. Raises RefusedError."""
        coming = file.with_name(f"{file.name}.next")

        def settled() -> bool:
            if self.does(_TAKE) or not coming.exists() or not self.runs():
                return True
            # So it is when somebody changed the file alone.
            return self.does("ok.", RABBITMQ_ERLANG_COOKIE=self.params["cookie"])

        coming.unlink(missing_ok=True)
        with os.fdopen(os.open(coming, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o400), "w") as opened:
            opened.write(self.params["cookie"])
            opened.flush()
            os.fsync(opened.fileno())
        try:
            if not await_true(settled, self.params["timeout"], 0.5):
                raise RefusedError(f"it does not answer ({self.said}); run this again, or stop the broker first")
        finally:
            coming.unlink(missing_ok=True)


def run(module: AnsibleModule) -> dict[str, Any]:
    """Compare, act unless in check mode, and return the result. Raises RefusedError."""
    params = module.params
    file = Path(params["prefix"], "var/lib/rabbitmq/.erlang.cookie")
    if not file.exists() or file.read_bytes().strip() == params["cookie"].encode():
        return {"changed": False, "steps": []}
    if not module.check_mode:
        Node(params).hand_over(file)
    return {"changed": True, "steps": [f"change the cookie of {params['node']}"]}


def main() -> None:
    """Run the module."""
    module = AnsibleModule(argument_spec=ARGUMENTS, supports_check_mode=True)
    try:
        module.exit_json(**run(module))
    except (RefusedError, OSError, subprocess.SubprocessError) as error:
        module.fail_json(msg=f"the cookie of {module.params['node']} was not changed: {error}")


if __name__ == "__main__":
    main()
