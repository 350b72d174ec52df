"""A filled 1.1.0 site moves from Debian's servers to conda-forge's under load."""

import pytest

from canopsis.ops.config_files import settings
from canopsis.transport import verbatim
from tests.site.steady_load import under_load
from tests.site.test_update import RELEASE_1_1, checkouts, old  # noqa: F401 - fixtures

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

SUBSCRIBER_QUEUE = "canopsis.subscriber"
PERSISTENT = b"\x10\x00\x02"


@pytest.mark.parametrize("old", [RELEASE_1_1], indirect=True)
def test_the_move_keeps_documents_queued_messages_and_new_events(old):  # noqa: F811
    amqp = settings.amqp(old.prefix, "engines")
    bodies = [b"%d" % number for number in range(500)]
    with old.broker() as connection:
        assert connection.version < (4, 2)
        connection.channel().queue_declare(SUBSCRIBER_QUEUE, durable=True, auto_delete=False)
    verbatim.put(amqp, SUBSCRIBER_QUEUE, [verbatim.RawMessage("key", PERSISTENT, body) for body in bodies])

    consent = old.given(canopsis_confirm_upgrade=str(old.prefix.path))
    with under_load(old):
        old.install("new", "upgrade", "--servers", "conda-forge", *consent)

    with old.broker() as connection:
        assert connection.version >= (4, 2)
    moved = []
    verbatim.take(amqp, SUBSCRIBER_QUEUE, moved.extend)
    assert [message.body for message in moved] == bodies
    old.assert_intact("moved")
    assert ", 0 changed)" in old.install("new")
