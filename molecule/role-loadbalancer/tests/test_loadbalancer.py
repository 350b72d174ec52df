"""HAProxy serves the user's certificate, and forwards to a web server once that is healthy."""

import site_hosts as site

GET = """
import http.client, ssl
link = http.client.HTTPSConnection("site1", context=ssl.create_default_context(cafile="/etc/haproxy/canopsis.pem"))
link.request("GET", "/")
print(link.getresponse().status)
"""


def test_only_a_healthy_web_server_gets_requests(host):
    host.check_output("systemd-run python3 -m http.server --directory /srv 8082")
    site.eventually(lambda: host.check_output("python3 -c %s", GET), "503")
    host.check_output("install -D /dev/null /srv/api/v1/healthz")
    site.eventually(lambda: host.check_output("python3 -c %s", GET), "200")


def test_only_root_reads_the_key(host):
    key = host.file("/etc/haproxy/canopsis.pem")
    assert (key.user, key.mode) == ("root", 0o600)
