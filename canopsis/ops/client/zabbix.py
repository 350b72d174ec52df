"""Reads services and SLAs from the JSON-RPC API of Zabbix 6.0 or later."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from canopsis.errors import HttpError, InputError, SiteError
from canopsis.formats.business_services.zabbix import SERVICE_QUERY, SLA_QUERY
from canopsis.http_client import Client

_ENDPOINT = "/api_jsonrpc.php"
_TIMEOUT = 60.0


def fetch_services(url: str, token: str, ca_file: str = "") -> str:
    """Return the services and SLAs as the JSON text that the import reads. Raises InputError, SiteError."""
    if not url.startswith(("http://", "https://")):
        raise InputError("--zabbix", url, "the address of the frontend, such as https://zabbix.example.org/zabbix")
    client, endpoint = Client(_TIMEOUT, ca_file), url.rstrip("/").removesuffix(_ENDPOINT) + _ENDPOINT

    def call(method: str, params: Mapping[str, object], *, body: Mapping[str, str], headers: Mapping[str, str]) -> Any:  # noqa: ANN401 - JSON
        request = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params, **body}).encode()
        try:
            response = client.request("POST", endpoint, request, {"Content-Type": "application/json-rpc", **headers})
        except HttpError as error:
            raise SiteError(f"Zabbix cannot be reached: {error}") from None
        try:
            found = json.loads(response.content)
            if "error" in found:
                raise SiteError(f"Zabbix rejects {method}: {found['error'].get('data') or found['error']['message']}")
            return found["result"]
        except (ValueError, LookupError, TypeError, AttributeError):
            raise SiteError(f"{endpoint} is not the API of Zabbix ({response.status} {response.reason})") from None

    # The header works from 6.4 on, and the field in the body was removed in 7.2.
    is_before_6_4 = str(call("apiinfo.version", {}, body={}, headers={})).startswith(("6.0.", "6.2."))
    body, headers = ({"auth": token}, {}) if is_before_6_4 else ({}, {"Authorization": f"Bearer {token}"})
    services = call("service.get", SERVICE_QUERY, body=body, headers=headers)
    return json.dumps({"services": services, "slas": call("sla.get", SLA_QUERY, body=body, headers=headers)})
