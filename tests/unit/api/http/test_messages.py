"""Property tests of the routing keys, sizes and order of published events."""

import itertools

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from canopsis.api.backend.interfaces import Backend
from canopsis.api.events import intake as event_intake
from canopsis.core.decoding.normalise import normalise
from canopsis.core.events.event import routing_key
from canopsis.core.text import name_of
from canopsis.errors import RequestError
from tests.unit.api.api_fakes import NOW, FakeBroker, FakeDatabase, event

NAMES = st.text(alphabet=st.characters(blacklist_categories=["Cc", "Cs"]), min_size=1, max_size=8).filter(name_of)
EVENTS = st.builds(
    event,
    connector=NAMES,
    connector_name=NAMES,
    component=NAMES,
    resource=st.none() | NAMES,
    source_type=st.none(),
    output=st.text(alphabet=st.characters(blacklist_categories=["Cs"]), max_size=30),
)


def backend() -> Backend:
    database, numbers = FakeDatabase(), itertools.count()
    return Backend(database, FakeBroker(), lambda: NOW, lambda: f"id{next(numbers)}")


@given(EVENTS)
def test_single_event_is_published_with_its_own_routing_key(raw):
    taken = event_intake.validate_events([raw], backend()).taken
    [message] = event_intake.messages(taken)
    assert message.routing_key == routing_key(normalise(raw, NOW))
    assert msgspec.json.decode(message.body) == raw | {"event_id": "id0", "timestamp": NOW}


@given(st.lists(EVENTS, min_size=2, max_size=8))
def test_batch_keeps_its_order_and_has_a_bounded_routing_key(raws):
    taken = event_intake.validate_events(raws, backend()).taken
    messages = list(event_intake.messages(taken))
    events = [event for message in messages for event in msgspec.json.decode(message.body)]
    assert [event["component"] for event in events] == [raw["component"] for raw in raws]
    assert len({event["event_id"] for event in events}) == len(raws)
    longest = max(len(routing_key(accepted.event).encode()) for accepted in taken)
    assert all(len(message.routing_key.encode()) <= longest + 2 for message in messages)


@given(EVENTS, st.integers(2, 5))
def test_batch_of_identical_events_keeps_their_routing_key(raw, count):
    taken = event_intake.validate_events([raw] * count, backend()).taken
    assert {message.routing_key for message in event_intake.messages(taken)} == {routing_key(taken[0].event)}


@given(EVENTS)
def test_published_event_passes_validation_unchanged(raw):
    [first] = event_intake.validate_events([raw], backend()).taken
    [second] = event_intake.validate_events([first.decode()], backend()).taken
    assert second.encoded == first.encoded
    assert second.event == msgspec.structs.replace(first.event, event_id=first.event_id)


@given(st.lists(EVENTS, min_size=1, max_size=5), st.integers(0, 4))
def test_atomic_request_with_one_invalid_event_publishes_nothing(raws, place):
    place %= len(raws)
    site = backend()
    with pytest.raises(RequestError) as refused:
        event_intake.publish([*raws[:place], raws[place] | {"state": 9}, *raws[place + 1 :]], site)
    assert refused.value.members["index"] == place
    assert refused.value.members["field"] == "state"
    assert site.broker.published == []
