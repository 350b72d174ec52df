"""Services are read from Zabbix with the kind of authentication that its version takes."""

import json

import pytest

from canopsis.errors import SiteError
from canopsis.ops.client.zabbix import fetch_services
from tests.support.receiver import Receiver


class Zabbix(Receiver):
    """Responds to each request with the next of ``responses``."""

    responses: list[bytes]

    def take(self, request):
        self.said = self.responses.pop(0)
        super().take(request)


@pytest.fixture
def zabbix():
    server = Zabbix()
    yield server
    server.close()


def result(value):
    return json.dumps({"jsonrpc": "2.0", "id": 1, "result": value}).encode()


@pytest.mark.parametrize(("version", "sent"), [("6.0.40", ("secret", None)), ("7.4.1", (None, "Bearer secret"))])
def test_the_token_is_in_the_body_before_6_4_and_in_a_header_since(zabbix, version, sent):
    zabbix.responses = [result(version), result([{"serviceid": "1"}]), result([])]
    assert json.loads(fetch_services(zabbix.url, "secret")) == {"services": [{"serviceid": "1"}], "slas": []}
    requests = zip(zabbix.bodies, zabbix.headers, strict=True)
    assert [(body["method"], body.get("auth"), headers.get("Authorization")) for body, headers in requests] == [
        ("apiinfo.version", None, None),
        ("service.get", *sent),
        ("sla.get", *sent),
    ]


@pytest.mark.parametrize(
    ("response", "message"),
    [
        (
            b'{"error": {"message": "Invalid params.", "data": "Not authorized."}}',
            "rejects service.get: Not authorized",
        ),
        (b"<html>Log in</html>", "api_jsonrpc.php is not the API of Zabbix"),
    ],
)
def test_a_failure_names_its_cause(zabbix, response, message):
    zabbix.responses = [result("7.0.0"), response]
    with pytest.raises(SiteError, match=message):
        fetch_services(zabbix.url, "secret")
