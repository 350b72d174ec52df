"""Without a common address, links name a web server that is alive."""

import socket
from contextlib import closing

import pytest

from canopsis.core.notifications.notification_settings import NO_SETTINGS
from canopsis.engines.notification_sender import web_servers
from canopsis.engines.notification_sender.links import LinkBuilder
from canopsis.engines.notification_sender.options import SenderOptions
from tests.support.receiver import Receiver

pytestmark = pytest.mark.long


@pytest.mark.parametrize(
    ("first", "spare", "chosen"),
    [
        ("alive", "frozen", "alive"),
        ("frozen", "alive", "alive"),
        ("frozen with TLS", "alive", "alive"),
        ("stopped", "alive", "alive"),
        ("stopped", "frozen", "stopped"),
    ],
)
def test_links_name_a_web_server_that_responds(first, spare, chosen, monkeypatch):
    monkeypatch.setattr(web_servers, "MAX_WAIT", 2.0)
    with closing(Receiver()) as alive, socket.create_server(("127.0.0.1", 0)) as frozen, socket.socket() as stopped:
        stopped.bind(("127.0.0.1", 0))
        urls = {
            "alive": alive.url.rstrip("/"),
            "frozen": f"http://127.0.0.1:{frozen.getsockname()[1]}",
            "frozen with TLS": f"https://127.0.0.1:{frozen.getsockname()[1]}",
            "stopped": f"http://127.0.0.1:{stopped.getsockname()[1]}",
        }
        options = SenderOptions(console_url=urls[first], spare_console_urls=urls[spare])
        assert LinkBuilder(options, NO_SETTINGS, None).site_url == urls[chosen]
