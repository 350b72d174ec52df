"""Helpers that handle the scenario's backup archives and read a site's data."""

from __future__ import annotations

import hashlib
import json
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import site_hosts as site

HELD = f"""
import json
from pathlib import Path
from canopsis.ops.config_files import settings
from canopsis.ops.prefix import Prefix
from canopsis.store.history import event_log, segments
from canopsis.store.mongo.client import opened
with opened(settings.storage(Prefix(Path("{site.PREFIX}")), "engines")) as db:
    groups = (group for segment in db[event_log.COLLECTION].find() for group in segments.raw_groups(segment))
    events = (event_log.show_event(event, group) for group in groups for event in segments.events(group))
    print(json.dumps({{
        "events": [event["_id"] for event in events if event["connector"].startswith(("test", "flow"))],
        "alarms": [f"{{alarm['_id']}} {{alarm['state']}}" for alarm in db.alarms.find({{"component": "hosts"}})],
        "entities": [entity["_id"] for entity in db.entities.find({{"component": {{"$regex": "^(hosts|flow)"}}}})],
        "users": [user["_id"] for user in db.users.find()],
    }}))
"""
"""Selects only data that the tests created, because collectd and the site's own alarms keep changing."""


def held(host: Any) -> dict[str, list[str]]:
    """Return the events, alarms, entities and users of the tests."""
    ids: dict[str, list[str]] = json.loads(host.check_output(f"{site.PYTHON} - <<'END'\n{HELD}END\n"))
    return ids


def digests(host: Any) -> dict[str, tuple[int, str]]:
    """Return the count and the hash of each kind that the site holds."""
    return {
        kind: (len(lines), hashlib.sha256("\n".join(sorted(lines)).encode()).hexdigest())
        for kind, lines in held(host).items()
    }


@dataclass(frozen=True)
class Shelf:
    """A folder of encrypted archives on the controller."""

    folder: Path
    passphrase: Path

    def archives(self) -> list[Path]:
        """Return its files, the oldest first."""
        return sorted(self.folder.glob("*"))

    def backing_up(self) -> tuple[str, ...]:
        """Return the playbook and the options that put an archive here."""
        options = ("-e", f"backup_folder={self.folder}", "-e", f"backup_passphrase_file={self.passphrase}")
        return ("playbooks/backup.yml", *options)

    def restoring(self, *variables: str) -> tuple[str, ...]:
        """Return the playbook and the options that restore the newest archive."""
        given = (f"restore_archive={self.archives()[-1]}", f"backup_passphrase_file={self.passphrase}")
        settings = (*given, f"canopsis_confirm_restore={site.PREFIX}", *variables)
        return ("playbooks/restore.yml", *(word for setting in settings for word in ("-e", setting)))

    def ask(self, verb: str, *options: object) -> Any:
        """Return the output of ``canopsis backup VERB`` for the newest archive."""
        words = ("backup", verb, self.archives()[-1], "--json", "--passphrase-file", self.passphrase, *options)
        command = [sys.executable, "-m", "canopsis", *map(str, words)]
        return json.loads(subprocess.run(command, cwd=site.ROOT, check=True, stdout=subprocess.PIPE).stdout)
