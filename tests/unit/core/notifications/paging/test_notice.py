"""Notices keep the stored form that earlier releases write and read."""

import msgspec

from canopsis.core.notifications.paging.notice import Notice, new_notice


def test_a_stored_notice_is_written_back_unchanged():
    stored = {"_id": "a/r", "rule": "r", "alarm_id": "a", "phase": "held", "since": 5.0, "unmuted_at": None}
    stored |= {"was_due": True, "under": "b/r", "has_marks": True, "state": 2, "count": 3}
    assert Notice.from_document(stored).to_document() == stored


def test_no_two_parts_of_a_notice_store_a_field_under_the_same_name():
    notice = new_notice("r", "a")
    parts = [part for part in msgspec.structs.astuple(notice) if isinstance(part, msgspec.Struct)]
    names = [field.encode_name for part in (notice, *parts) for field in msgspec.structs.fields(part)]
    assert parts
    assert sorted(names) == sorted(set(names))
