"""An Ansible become plugin that lets root switch to the site's user with runuser, which needs no terminal."""

from __future__ import annotations

import shlex

from ansible.plugins.become import BecomeBase

DOCUMENTATION = """
name: canopsis_runuser
short_description: Switch from root to another user with runuser
description:
  - For connections as root. The host does not need sudo.
  - su may ask for a password, so Ansible gives it a terminal and copies each module to a file, in six round trips.
    runuser never asks, so a task takes one round trip.
options:
  become_user:
    description: The user to become.
    default: root
    vars:
      - name: ansible_become_user
    keyword:
      - name: become_user
  become_pass:
    description: Not used; Ansible sets it for every method.
"""


class BecomeModule(BecomeBase):  # type: ignore[misc]  # Ansible has no type hints
    name = "canopsis_runuser"

    def build_become_command(self, cmd: str, shell: object) -> str:
        """Return the command line that runs ``cmd`` as the task's ``become_user``."""
        super().build_become_command(cmd, shell)
        if not cmd:
            return cmd
        user = shlex.quote(self.get_option("become_user"))
        return f"/sbin/runuser -u {user} -- {self._build_success_command(cmd, shell)}"
