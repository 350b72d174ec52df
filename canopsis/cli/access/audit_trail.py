"""Audit entries for commands that write directly to the database."""

from __future__ import annotations

import os
from datetime import UTC, datetime

from canopsis.ids import new_id
from canopsis.ops.prefix import user_name
from canopsis.store.access.audit import Entry


def operator() -> str:
    """Return which user of the operating system runs this: with sudo, who began it.

    To be asked before the command becomes the owner of the site.
    """
    return os.environ.get("SUDO_USER") or user_name(os.getuid())


def entry(author: str, deed: str, path: str = "") -> Entry:
    """Return an entry without its outcome; ``deed`` is as in ``users:update``, ``path`` where the API has the thing."""
    return Entry(id=new_id(), at=datetime.now(UTC), user=author, via="command", right=deed, path=path)
