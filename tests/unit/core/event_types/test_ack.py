"""The fields of an acknowledgement."""

from tests.support.core_samples import good


def test_an_invalid_duration_is_dropped_with_a_warning():
    event = good(event_type="ack", state=None, duration="soon")
    assert event.duration == 0
    (warning,) = event.warnings
    assert warning.startswith("duration: 'soon' is left out")
