"""Queues a notice for everybody who goes on or off call because a rota, an absence or a login has changed."""

from collections.abc import Mapping
from functools import partial
from typing import Any

import msgspec

from canopsis.core.notifications.recipients import mail_server
from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.notifications.shift_changes import KnownRota, RotaChange, as_deleted, encode_rota
from canopsis.core.notifications.shift_notices import PUSH, SMS, ShiftNotice, find_destinations
from canopsis.core.push import push_address
from canopsis.runtime.contract import Context, Effects
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import inactive_contacts, notifications, rules
from canopsis.store.mongo.operations import Document, Operation
from canopsis.store.notifications import known_rotas, shift_notices

_Declared = Mapping[str, Mapping[str, Any]]


class ShiftChanges:
    """Compares the rotas with their records after each change of the configuration."""

    def __init__(self, failed: FailedItems) -> None:
        self._failed = failed
        self._up_to_date_with: _Declared | None = None

    def step(self, declared: _Declared, now: float, ctx: Context) -> Effects | None:
        """Return the writes that queue the notices and then update the records, or None. Raises StoreError."""
        # Disabling or deleting a user also reloads the configuration.
        if declared is self._up_to_date_with:
            return None
        directory = Directory.of(declared, inactive=ctx.ask(inactive_contacts.find_ids))
        records = ctx.ask(known_rotas.read_records)
        has_mail_server = ctx.ask(rules.get, mail_server.KIND.name, mail_server.DEFAULT) is not None

        updates: list[Operation] = []
        entries: list[Operation] = []
        for rota_id in sorted(directory.rotas.keys() | records.keys()):
            record, rota = records.get(rota_id), directory.rotas.get(rota_id)
            if rota is None:
                updates.append(known_rotas.build_delete(rota_id))
            elif record is None or record.get("rota") != encode_rota(rota):
                updates.append(known_rotas.build_upsert(rota_id, KnownRota(now, encode_rota(rota))))
            else:
                continue
            notices = self._failed.attempt(f"changes of rota {rota_id}", _list_notices, directory, rota_id, record, now)
            for contact_id, notice in notices or ():
                destinations = _choose_destinations(
                    contact_id, directory, declared, has_mail_server=has_mail_server, now=now
                )
                entries += [
                    shift_notices.build_outbox_entry(
                        f"rota {rota_id}", notice, destination=name, notifier=notifier, now=now
                    )
                    for name, notifier in destinations.items()
                ]

        if not updates:
            # Only a run that finds nothing to do is the last, because the writes of another run may fail.
            self._up_to_date_with = declared
            return None
        write = {notifications.COLLECTION: entries} if entries else {}
        return Effects(write=write, afterwards={known_rotas.COLLECTION: updates})


def _choose_destinations(
    contact_id: str, directory: Directory, declared: _Declared, *, has_mail_server: bool, now: float
) -> dict[str, str]:
    """Return a person's quiet destinations, or else their SMS or push, each with the kind of its notifier."""
    find = partial(find_destinations, [f"contact:{contact_id}"], directory, declared["receiver"], now=now)
    # Nobody asked for this notice, so it must not fail on a site that is still being set up.
    quiet = {name: notifier for name, notifier in find().items() if has_mail_server or "@" not in name}
    push = push_address(contact_id)
    has_push = push in directory.contacts[contact_id].addresses().values() and contact_id not in directory.inactive
    return quiet or find(notifiers=[SMS]) or ({push: PUSH} if has_push else {})


def _list_notices(
    directory: Directory, rota_id: str, record: Document | None, now: float
) -> list[tuple[str, ShiftNotice]]:
    known = msgspec.convert(record, KnownRota) if record else None
    is_deleted = rota_id not in directory.rotas
    change = RotaChange(
        known=known,
        rota=as_deleted(known) if known and is_deleted else directory.rotas[rota_id],
        contacts=directory.contacts,
        managers=[team.manager for team in directory.teams.values() if rota_id in team.rota_ids],
        now=now,
    )
    return list(change.list_notices())
