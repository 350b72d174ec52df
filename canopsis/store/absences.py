"""Stores absences, in the collection of the rules."""

from __future__ import annotations

from canopsis.core.on_call import contact
from canopsis.core.on_call.absences import KIND, Absence, Attendance
from canopsis.store import inactive_contacts, rules
from canopsis.store.live_rules import parse_usable
from canopsis.store.mongo.client import Store

ABSENCES: rules.RuleStore[Absence] = rules.RuleStore(KIND.name)


def read_attendance(db: Store) -> Attendance:
    """Return all absences, and who can stand in. Raises StoreError."""
    stored = rules.read_if_changed(db, [KIND.name], {})
    absences = dict(parse_usable(KIND, stored.of_kind[KIND.name] if stored else ()))
    contact_ids = rules.saved_times(db, contact.KIND.name).keys()
    return Attendance.of(absences.values(), contact_ids - inactive_contacts.find_ids(db))
