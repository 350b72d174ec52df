"""Jinja filters for the site's common address and for the IP addresses of its hosts."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any

import ansible.module_utils

# Ansible adds our module_utils to the import path only for modules, but the filters need them too.
_MODULE_UTILS = str(Path(__file__).resolve().parents[1] / "module_utils")
if _MODULE_UTILS not in ansible.module_utils.__path__:
    ansible.module_utils.__path__.append(_MODULE_UTILS)

from ansible.module_utils.canopsis_inventory import address_of, load_balancers  # noqa: E402
from ansible.module_utils.parsing.convert_bool import boolean  # noqa: E402


def find_ips(hosts: Iterable[str], hostvars: Mapping[str, Any], viewer: str) -> list[str]:
    """Return the IPv4 addresses of ``hosts``, as preflight has resolved them on the host ``viewer``."""
    ips = set()
    for host in hosts:
        resolved = hostvars[viewer]["preflight_seen"]["names"][address_of(host, hostvars[host])]
        # Debian resolves a host's own name to 127.0.1.1, but connections to that address come from 127.0.0.1.
        ips |= {"127.0.0.1" if ip.startswith("127.") else ip for ip in resolved if ":" not in ip}
    return sorted(ips)


def console_urls(web_hosts: Iterable[str], hostvars: Mapping[str, Any]) -> list[str]:
    """Return the site's common URL or, if it has none, that of each web server."""
    urls = []
    for host in web_hosts:
        variables = hostvars[host]
        if variables.get("webserver_url") or variables.get("canopsis_site_name"):
            return [variables.get("webserver_url") or f"https://{variables['canopsis_site_name']}"]
        scheme = "https" if boolean(variables.get("canopsis_tls", False)) else "http"
        address = variables.get("webserver_address") or address_of(host, variables)
        urls.append(f"{scheme}://{address}:{variables.get('canopsis_web_port', 8082)}")
    return urls


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "canopsis_ips": find_ips,
            "canopsis_console_urls": console_urls,
            "canopsis_load_balancers": load_balancers,
        }
