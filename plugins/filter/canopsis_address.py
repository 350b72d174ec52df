"""Jinja filters for the site's common address and for the IP addresses of its hosts."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from ipaddress import ip_address, ip_interface
from typing import Any

from ansible.module_utils.parsing.convert_bool import boolean
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_capacity import Finding, as_rows
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_inventory import (
    address_of,
    has_firewall,
    has_tls,
    load_balancers,
)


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
        scheme = "https" if boolean(variables.get("canopsis_tls", True)) else "http"
        address = variables.get("webserver_address") or address_of(host, variables)
        urls.append(f"{scheme}://{address}:{variables.get('canopsis_web_port', 8082)}")
    return urls


def find_interface(ips: Iterable[str], facts: Mapping[str, Any], virtual_ip: str) -> str:
    """Return the interface in the network of the first of ``ips`` that has one, else that of the default route."""
    networks = []
    for name in facts["interfaces"]:
        interface = facts.get(name.replace("-", "_"), {})
        for address in [interface.get("ipv4"), *interface.get("ipv4_secondaries", ())]:
            # The virtual address may have been put on the wrong interface.
            if address and address["address"] != virtual_ip:
                network = ip_interface(f"{address['address']}/{address['netmask']}").network
                networks.append((network, name.partition(":")[0]))
    networks.sort(key=lambda entry: entry[0].prefixlen, reverse=True)
    for ip in map(ip_address, ips):
        for network, name in networks:
            if ip in network and not ip.is_loopback:
                return str(name)
    return str(facts["default_ipv4"]["interface"])


def address_findings(hosts: Iterable[str], hostvars: Mapping[str, Any]) -> list[dict[str, str]]:
    """Return the problems of the site's common address, from what the smoke role observed on ``hosts``."""
    findings, holders = [], []
    for host in hosts:
        variables = hostvars[host]
        if variables.get("smoke_address_held", {}).get("stdout"):
            holders.append(host)
        for response in variables.get("smoke_address_responses", {}).get("results", ()):
            if response.get("status", 200) == 200:
                continue
            subject = f"address {response['item']}"
            observed = f"HTTP {response['status']}" if response["status"] > 0 else "no response"
            if response["item"] == variables.get("loadbalancer_virtual_ip"):
                needed = "a free address in the hosts' network, and port 443 open: docs/production.md"
                findings.append(Finding(host, subject, observed, needed, "loadbalancer_virtual_ip"))
            else:
                # The operator may set up DNS, or a load balancer of their own, after the deployment.
                needed = "DNS or a load balancer that leads this name to the site"
                findings.append(Finding(host, subject, observed, needed, "canopsis_site_name", "warning"))
    if len(holders) > 1:
        needed = "one host: let VRRP (IP protocol 112) pass between them"
        findings.append(Finding("loadbalancer", "address", f"held by {', '.join(holders)}", needed, "their firewall"))
    rows: list[dict[str, str]] = as_rows(findings)
    return rows


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "canopsis_ips": find_ips,
            "canopsis_console_urls": console_urls,
            "canopsis_load_balancers": load_balancers,
            "canopsis_has_tls": has_tls,
            "canopsis_has_firewall": has_firewall,
            "canopsis_interface": find_interface,
            "canopsis_address_findings": address_findings,
        }
