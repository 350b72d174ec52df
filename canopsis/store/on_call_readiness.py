"""Reads what the on-call readiness check needs, and runs it."""

from __future__ import annotations

from collections.abc import Collection

from canopsis.core.notifications import directory, mail_server, receiver
from canopsis.core.notifications.readiness import ReadinessCheck, ReadinessFinding
from canopsis.core.on_call import contact, rota
from canopsis.core.push import push_address
from canopsis.store import inactive_contacts, push, rules
from canopsis.store.live_rules import parse_usable
from canopsis.store.mongo.client import Store
from canopsis.store.notifications import failures


def check_rotas(db: Store, now: float, rota_ids: Collection[str] | None = None) -> list[ReadinessFinding]:
    """Return the findings about these rotas, or about all, the earliest first. Raises StoreError."""
    stored = rules.read_if_changed(db, [kind.name for kind in directory.KINDS], {})
    if stored is None or not stored.of_kind[rota.KIND.name]:
        return []
    by_kind = {kind.name: dict(parse_usable(kind, stored.of_kind[kind.name])) for kind in directory.KINDS}
    device_owners = push.find_users_with_devices(db)
    people = by_kind[contact.KIND.name].values()
    without_device = {push_address(each.id) for each in people if each.user_name not in device_owners}
    check = ReadinessCheck(
        directory=directory.Directory.of(by_kind, inactive=inactive_contacts.find_ids(db)),
        receivers=by_kind[receiver.KIND.name],
        broken=failures.find_failing_names(db, now) | without_device,
        has_mail_server=rules.get(db, mail_server.KIND.name, mail_server.DEFAULT) is not None,
    )
    rotas = [each for each in check.directory.rotas.values() if rota_ids is None or each.id in rota_ids]
    findings = [finding for each in rotas for finding in check.check_rota(each, now)]
    return sorted(findings, key=lambda each: (each.start, each.rota))
