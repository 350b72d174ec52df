"""A real gateway asks the outbound proxy for its connections. The proxy denies them, and the names are invented."""

import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.support.gateway import Gateway
from tests.support.servers import HOST, eventually

LOGIN = {"user": "canopsis", "password": "secret"}


class DenyingProxy(BaseHTTPRequestHandler):
    def do_CONNECT(self):
        self.server.targets.add(self.path)
        self.send_error(403)

    def log_message(self, *_arguments):
        return


def test_token_requests_and_sections_with_use_proxy_go_through_the_proxy(tmp_path):
    sections = {
        "gateway": {"use_proxy": True},
        "icinga:a": LOGIN | {"url": "https://icinga.test:5665", "use_proxy": True},
        "zabbix:a": {"url": "https://zabbix.test", "token": "secret", "use_proxy": True},
        "imap:a": LOGIN | {"host": "imap.test", "use_proxy": True},
        "imap:b": {"host": HOST, "user": "alerts", "token_url": "https://login.test/token", "client_id": "app"},
    }
    with ThreadingHTTPServer((HOST, 0), DenyingProxy) as proxy:
        proxy.targets = set()
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        gateway = Gateway(tmp_path, "https://site.test", **sections)
        gateway.set_proxy(proxy.server_port)
        with gateway:
            eventually(lambda: gateway.log().count(f"(through the proxy {HOST}:{proxy.server_port})") == 5, 20)
        proxy.shutdown()
    assert proxy.targets == {"site.test:443", "icinga.test:5665", "zabbix.test:443", "imap.test:993", "login.test:443"}
