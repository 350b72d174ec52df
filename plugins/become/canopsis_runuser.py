"""Lets root become the site's user without a terminal."""

from __future__ import annotations

import shlex

from ansible.plugins.become import BecomeBase

DOCUMENTATION = """
name: canopsis_runuser
short_description: root becomes another user by runuser
description:
  - For a login as root, on hosts that need not have sudo.
  - su may ask for a password, so Ansible gives it a terminal and copies each module to a file, in six round trips.
    runuser never asks, and a task takes one.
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


class BecomeModule(BecomeBase):  # type: ignore[misc]  # it has no types
    """Runs a command as the user of the task."""

    name = "canopsis_runuser"

    def build_become_command(self, cmd: str, shell: object) -> str:
        """Return the command line that runs ``cmd`` as that user."""
        super().build_become_command(cmd, shell)
        if not cmd:
            return cmd
        user = shlex.quote(self.get_option("become_user"))
        return f"/sbin/runuser -u {user} -- {self._build_success_command(cmd, shell)}"
