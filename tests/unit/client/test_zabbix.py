"""Services are read from Zabbix with the kind of authentication that its version takes."""

import json

import pytest

from canopsis.client.zabbix import fetch_services
from canopsis.errors import SiteError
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
def test_the_token_goes_in_the_body_before_zabbix_6_4_and_in_a_header_afterwards(zabbix, version, sent):
    zabbix.responses = [result(version), result([{"serviceid": "1"}]), result([])]
    assert json.loads(fetch_services(zabbix.url, "secret")) == {"services": [{"serviceid": "1"}], "slas": []}
    requests = zip(zabbix.bodies, zabbix.headers, strict=True)
    assert [(body["method"], body.get("auth"), headers.get("Authorization")) for body, headers in requests] == [
        ("apiinfo.version", None, None),
        ("service.get", *sent),
        ("sla.get", *sent),
    ]


NOT_AUTHORIZED = b'{"error": {"code": -32602, "message": "Invalid params.", "data": "Not authorized."}}'


@pytest.mark.parametrize("version", ["6.4.21", "7.0.10"])
def test_the_token_moves_to_the_body_if_the_web_server_drops_the_header(zabbix, version):
    zabbix.responses = [result(version), NOT_AUTHORIZED, result([{"serviceid": "1"}]), result([])]
    assert json.loads(fetch_services(zabbix.url, "secret"))["services"] == [{"serviceid": "1"}]
    assert [body.get("auth") for body in zabbix.bodies] == [None, None, "secret", "secret"]


@pytest.mark.parametrize(
    ("version", "responses", "message"),
    [
        ("7.0.0", [NOT_AUTHORIZED] * 2, "Not authorized"),
        ("7.2.0", [NOT_AUTHORIZED], "Not authorized.* CGIPassAuth On"),
        ("7.0.0", [b"<html>Log in</html>"], "not a confirmation from Zabbix"),
    ],
)
def test_a_denied_or_non_json_zabbix_response_raises_an_error_with_the_cause(zabbix, version, responses, message):
    zabbix.responses = [result(version), *responses]
    with pytest.raises(SiteError, match=message):
        fetch_services(zabbix.url, "secret")
