"""Builds the record of a rota that was never edited."""

from math import inf

from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.shift_record import RotaRecord, build_version


def record_of(rota, names=()):
    contacts = {contact_id: Contact(id=contact_id, name=name, to=[]) for contact_id, name in dict(names).items()}
    return RotaRecord([build_version(rota, contacts, [], since=0, until=inf, created=0)])
