"""Extensions read the event log's lookups in the form that 1.1.0 gave them."""

from canopsis.core.decoding.envelope import Envelope
from tests.support.core_samples import check


def test_logged_has_the_content_of_a_known_id_and_none_for_a_new_one():
    event, envelope = check(2, 0, "known"), Envelope()
    envelope.set_logged({"known": [event], "new": ()})
    assert envelope.logged == {"known": ("check", event.entity_id, 2, 1, event.output, "", ""), "new": None}
