"""An Ansible callback that reports to Canopsis each host that a playbook changes."""

from __future__ import annotations

import json
import threading
import time
from datetime import datetime, timezone
from http.client import HTTPException
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.error import HTTPError

from ansible.module_utils.urls import open_url
from ansible.plugins.callback import CallbackBase

if TYPE_CHECKING:
    from ansible.executor.task_result import CallbackTaskResult
    from ansible.playbook import Playbook

DOCUMENTATION = """
name: canopsis_changes
type: notification
short_description: reports changed hosts to Canopsis
description:
  - Reports each host once for each playbook, after the first task that changes it. Check mode reports nothing.
  - Canopsis shows the change beside the alarms that follow it.
  - If Canopsis cannot be reached, the playbook continues, and ends with a warning.
requirements:
  - callbacks_enabled in ansible.cfg names it
options:
  url:
    description: The URL of a Canopsis web server, such as https://web1:8082.
    env: [{name: CANOPSIS_URL}]
    ini: [{section: callback_canopsis_changes, key: url}]
  authkey:
    description: An API key with the right recent_changes:create.
    env: [{name: CANOPSIS_AUTHKEY}]
    ini: [{section: callback_canopsis_changes, key: authkey}]
  ca_file:
    description: The certificate authority of the web server, if the system does not trust it.
    type: path
    env: [{name: CANOPSIS_CA_FILE}]
    ini: [{section: callback_canopsis_changes, key: ca_file}]
  domain:
    description: A domain to remove from inventory names, if monitoring knows web1.example.org as web1.
    default: ""
    env: [{name: CANOPSIS_CHANGE_DOMAIN}]
    ini: [{section: callback_canopsis_changes, key: domain}]
  summary:
    description: What was changed. The default names the playbook.
    env: [{name: CANOPSIS_CHANGE_SUMMARY}]
  link:
    description: A link to the pipeline, the commit or the ticket.
    default: ""
    env: [{name: CANOPSIS_CHANGE_URL}]
  author:
    description: Who made the change.
    default: ""
    env: [{name: USER}, {name: CANOPSIS_CHANGE_AUTHOR}]
"""

TIME_LIMIT = 3.0
"""The seconds that all reports together may take while the playbook runs, and once more at its end."""

_MAX_HOSTS = 1000
_MAX_SUMMARY = 500
_INVENTORY_ACTIONS = ("add_host", "group_by")
"""These report a change, but change only Ansible's inventory."""


class CallbackModule(CallbackBase):  # type: ignore[misc]  # Ansible has no type hints
    """Reports changed hosts between tasks, so that a page during a long playbook already names the change."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "notification"
    CALLBACK_NAME = "canopsis_changes"
    CALLBACK_NEEDS_ENABLED = True

    def v2_playbook_on_start(self, playbook: Playbook) -> None:
        self._summary = self.get_option("summary") or f"Ran the playbook {Path(playbook._file_name).name}"
        self._reported: set[str] = set()
        self._pending: dict[str, datetime] = {}
        self._time_left = TIME_LIMIT

    def v2_runner_on_ok(self, result: CallbackTaskResult) -> None:
        # The public names exist from ansible-core 2.19 on.
        task, target = (result.task, result.host) if hasattr(result, "task") else (result._task, result._host)
        is_real = not task.check_mode and task.action.rpartition(".")[2] not in _INVENTORY_ACTIONS
        host = target.get_name().removesuffix(f".{self.get_option('domain')}")
        if is_real and result.is_changed() and host not in self._reported:
            self._pending.setdefault(host, datetime.now(timezone.utc))  # noqa: UP017 - UTC needs Python 3.11

    def v2_runner_on_failed(self, result: CallbackTaskResult, ignore_errors: bool = False) -> None:  # noqa: ARG002
        self.v2_runner_on_ok(result)

    def v2_playbook_on_handler_task_start(self, task: object) -> None:
        self.v2_playbook_on_task_start(task, False)

    def v2_playbook_on_task_start(self, task: object, is_conditional: bool) -> None:  # noqa: ARG002
        if self._pending and self._time_left > 0:
            deadline = time.monotonic() + self._time_left
            failure = self._report_pending(deadline)
            self._time_left = 0 if failure else deadline - time.monotonic()

    def v2_playbook_on_stats(self, stats: object) -> None:  # noqa: ARG002
        if failure := self._report_pending(time.monotonic() + TIME_LIMIT):
            self._display.warning(f"Changed hosts were not reported to Canopsis: {failure}")

    def _report_pending(self, deadline: float) -> str:
        """Report the hosts that are not reported yet. Return why that failed, or an empty text."""
        while self._pending:
            hosts = list(self._pending)[:_MAX_HOSTS]
            change = {
                "summary": self._summary[:_MAX_SUMMARY],
                "hosts": hosts,
                "at": self._pending[hosts[0]].isoformat(),
                "author": self.get_option("author"),
                "url": self.get_option("link"),
                "source": "ansible",
            }
            if failure := self._post_until(json.dumps(change), deadline):
                return failure
            self._reported.update(hosts)
            for host in hosts:
                del self._pending[host]
        return ""

    def _post_until(self, body: str, deadline: float) -> str:
        # A socket's timeout covers neither name resolution nor a response that trickles in, so a thread is waited for.
        outcomes: list[str] = []
        thread = threading.Thread(target=lambda: outcomes.append(self._post(body)), daemon=True)
        thread.start()
        thread.join(deadline - time.monotonic())
        return outcomes[0] if outcomes else f"no response within {TIME_LIMIT:g} seconds"

    def _post(self, body: str) -> str:
        url, key = self.get_option("url"), self.get_option("authkey")
        if not url or not key:
            return "set CANOPSIS_URL and CANOPSIS_AUTHKEY"
        try:
            open_url(
                f"{url.rstrip('/')}/api/v1/changes",
                data=body,
                method="POST",
                headers={"Content-Type": "application/json", "X-Canopsis-Authkey": "".join(key.split())},
                ca_path=self.get_option("ca_file"),
                follow_redirects="none",
                use_netrc=False,
                timeout=2 * TIME_LIMIT,
            ).close()
        except HTTPError as error:
            return _describe_rejection(error)
        except (OSError, HTTPException, ValueError) as error:
            return repr(error)
        return ""


def _describe_rejection(error: HTTPError) -> str:
    try:
        return f"HTTP {error.code}: {json.load(error)['detail']}"
    except (OSError, HTTPException, ValueError, LookupError, TypeError):  # A proxy may respond with anything.
        return f"HTTP {error.code}"
