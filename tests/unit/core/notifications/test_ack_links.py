"""The tokens of acknowledgement links stay out of logs, receipts and support bundles."""

from __future__ import annotations

from functools import partial
from urllib.parse import quote

import pytest

from canopsis.api.server.access_log import AccessLogEntry
from canopsis.core.notifications.ack_links import AckLink, derive_link_id, sign_link
from canopsis.notifiers.notifier import Settings, without_secrets
from canopsis.ops.support.masking import Mask

LINK = AckLink(id=derive_link_id("n1", "room"), alarm_id="a1", destination="room", expires=0)
TOKEN = sign_link(LINK, b"key")
PATH = f"/ack/{TOKEN}"

OUTPUTS = {
    "access log": lambda text: AccessLogEntry("127.0.0.1", "GET", text, "HTTP/1.1", 200, 0, 0.0).line(),
    "receipt": partial(without_secrets, settings=Settings()),
    "support bundle": Mask([]).text,
}


@pytest.mark.parametrize("output", OUTPUTS)
@pytest.mark.parametrize("text", [PATH, f"{PATH}/voice/en", PATH[:-5], PATH.replace("/", r"\/"), quote(PATH, safe="")])
def test_a_token_is_masked(output, text):
    assert TOKEN[:-5] not in OUTPUTS[output](text)
