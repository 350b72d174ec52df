"""Preflight checks that stop a run which would take over another site, cut off senders, or rely on one host."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_capacity import Finding, as_rows
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_installed import (
    digest_certificates,
    digest_secret,
)
from ansible_collections.canopsis.canopsis.plugins.module_utils.canopsis_inventory import (
    GENERATE_SECRETS,
    SERVER_TIERS,
    has_firewall,
    has_tls,
    is_true,
    load_balancers,
)
from jinja2 import Undefined

Groups = Mapping[str, list[str]]
Variables = Mapping[str, Any]


def safety_findings(groups: Groups, hostvars: Mapping[str, Variables]) -> list[dict[str, str]]:
    """Compare the inventory with what preflight found installed on its hosts, and return the errors."""
    inspected = {
        host: hostvars[host]
        for host in groups.get("canopsis", [])
        if "installed" in hostvars[host].get("preflight_host", {})
    }
    findings = [*_check_secrets(inspected), *_check_firewall_choice(groups, inspected)]
    for host, variables in inspected.items():
        findings += _check_authority(host, groups, variables)
        findings += _check_tls_choice(variables)
        findings += _check_common_address(host, groups, variables)
    rows: list[dict[str, str]] = as_rows(dict.fromkeys(findings))
    return rows


def _get(variables: Variables, name: str) -> Any:  # noqa: ANN401 - any inventory value
    """Return a variable, or None if it has no value. Another check reports one that cannot be computed."""
    try:
        value = variables.get(name)
    except AnsibleError:
        return None
    return None if isinstance(value, Undefined) else value


def _installed(variables: Variables) -> Mapping[str, Any]:
    installed: Mapping[str, Any] = variables["preflight_host"]["installed"]
    return installed


def _is_deployed(variables: Variables) -> bool:
    return bool(variables["ansible_facts"]["canopsis_host"]["deployed"])


def _compare_secrets(variables: Variables) -> list[bool]:
    """Return, for each secret that both the host and the inventory have, whether they agree."""
    if is_true(_get(variables, GENERATE_SECRETS)):
        return []
    previous = _get(variables, "rotate_previous")
    agreements = []
    for name, installed in _installed(variables)["secrets"].items():
        values = [_get(variables, name), previous.get(name) if isinstance(previous, Mapping) else None]
        if any(values):
            agreements.append(any(digest_secret(name, value) == installed for value in values if value))
    return agreements


def _check_secrets(inspected: Mapping[str, Variables]) -> Iterator[Finding]:
    """Report hosts that share no secret with the inventory. An operator may edit some secrets, but not all at once."""
    agreements_by_host = {host: _compare_secrets(variables) for host, variables in inspected.items()}
    site_matches = any(any(agreements) for agreements in agreements_by_host.values())
    for host, agreements in agreements_by_host.items():
        has_one_edited_secret = len(agreements) == 1 and site_matches
        if agreements and not any(agreements) and not has_one_edited_secret:
            needed = "the secrets.yml that this host was deployed with, or a blank host"
            yield Finding(host, "secrets", "those of another site", needed, "secrets.yml")


def _check_authority(host: str, groups: Groups, variables: Variables) -> Iterator[Finding]:
    """Report a controller without the site's CA, such as a git clone. A new CA would lock out every client."""
    trusted = _installed(variables)["authorities"]
    if not trusted or not has_tls(groups, variables) or _get(variables, "tls_ca_file"):
        return
    folder = Path(_get(variables, "tls_folder") or f"{variables['inventory_dir']}/group_vars/canopsis/tls").expanduser()
    if set(trusted).isdisjoint(digest_certificates(folder / "ca.pem")):
        needed = f"its copy of {folder}. If that is lost, delete etc/ssl/ca.pem on each host; clients need the new CA"
        yield Finding(host, "TLS", "trusts a CA that this controller lacks", needed, "tls_folder")


def _check_tls_choice(variables: Variables) -> Iterator[Finding]:
    if variables.get("site_tls_is_undecided"):
        needed = (
            "true, after which senders must use https and amqps and trust the site's CA; or false, to stay as it is"
        )
        yield Finding("inventory", "TLS", "off on this site, and now on by default", needed, "canopsis_tls")


def _check_firewall_choice(groups: Groups, inspected: Mapping[str, Variables]) -> Iterator[Finding]:
    """Report a running site whose firewall would close more than it does now, unless the operator has chosen that."""
    servers = [
        variables
        for host, variables in inspected.items()
        if any(host in groups.get(tier, []) for tier in SERVER_TIERS)
        if _is_deployed(variables) and has_firewall(groups, variables)
    ]
    closed_now = {ports for variables in servers for ports in _installed(variables)["closed"]}
    for variables in servers:
        has_balancers = bool(load_balancers(groups, dict.fromkeys(groups["canopsis"], variables)))
        closed_next = {"amqp", "web"} if has_balancers else {"amqp"}
        ports = "AMQP and the web servers' own ports" if has_balancers else "AMQP"
        if not closed_now and _get(variables, "canopsis_firewall") is None:
            observed = "off on this site, and now on by default"
            needed = f"true, which admits only firewall_sender_networks to {ports}; or false, to stay as it is"
            yield Finding("inventory", "firewall", observed, needed, "canopsis_firewall")
        elif closed_now and closed_next - closed_now and _get(variables, "firewall_sender_networks") is None:
            needed = "the networks of the senders that use them, or []; or [0.0.0.0/0], to keep them open"
            yield Finding("inventory", "firewall", f"would close {ports}", needed, "firewall_sender_networks")


def _check_common_address(host: str, groups: Groups, variables: Variables) -> Iterator[Finding]:
    """Ask for a common address before a site gets several web servers. An empty name declines it."""
    web_hosts = groups.get("webserver", [])
    is_decided = _get(variables, "canopsis_site_name") is not None or _get(variables, "webserver_url")
    if len(web_hosts) > 1 and host in web_hosts and not _is_deployed(variables) and not is_decided:
        needed = "a name, with loadbalancer_virtual_ip (docs/production.md); or '', if senders may depend on one host"
        yield Finding("inventory", "common address", "none", needed, "canopsis_site_name")


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"canopsis_safety_findings": safety_findings}
