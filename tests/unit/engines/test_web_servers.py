"""Without a common address, links name a web server that is alive."""

import socket

import pytest

from canopsis.core.notifications.notification_settings import NO_SETTINGS
from canopsis.engines.notification_sender.links import LinkBuilder
from canopsis.engines.notification_sender.options import SenderOptions


@pytest.mark.parametrize(("listening", "chosen"), [([0], 0), ([1], 1), ([], 0)], ids=["first", "spare", "none"])
def test_links_name_a_web_server_that_accepts_connections(listening, chosen, monkeypatch):
    urls = ["http://web0:8082", "http://web1:8082"]

    def connect(address, timeout):
        if address not in [(f"web{number}", 8082) for number in listening]:
            raise TimeoutError(timeout)
        return socket.socket()

    monkeypatch.setattr(socket, "create_connection", connect)
    options = SenderOptions(console_url=urls[0], spare_console_urls=urls[1])
    assert LinkBuilder(options, NO_SETTINGS, None).site_url == urls[chosen]
