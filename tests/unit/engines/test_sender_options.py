"""The defaults of the notification sender."""

from canopsis.engines.notification_sender.delivery import FIRST_PAUSE, MAX_PAUSE
from canopsis.engines.notification_sender.options import SenderOptions


def test_the_default_retry_count_spans_the_entire_delivery_time_limit():
    options = SenderOptions()
    pauses = [min(FIRST_PAUSE * 2**retry, MAX_PAUSE) for retry in range(options.attempts - 1)]
    assert sum(pauses) >= options.give_up
