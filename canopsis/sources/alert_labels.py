"""Derives the entity and the fingerprint of an alert from its labels.

Whatever comes through one exporter has its address: what tells one thing there from the next stands in other labels.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from hashlib import blake2b
from ipaddress import ip_address

Labels = Mapping[str, str]

_HOSTS = ("host", "hostname", "node", "nodename")
_ABOUT = (*_HOSTS, "instance", "pod", "namespace", "service", "job")
"""Labels that may say what an alert is about, the first one that it has."""

_ADDRESS_LAST = (*_HOSTS, "pod", "namespace", "instance", "service", "job")
"""The same where ``instance`` is a bare address: in a cluster that is the exporter, not what it tells of."""

_NO_NAMES = frozenset(
    {"alertname", "severity", "priority", "level", "team", "owner", "job", "instance", "service", "endpoint"}
    | {"metrics_path", "scheme", "prometheus", "prometheus_replica", "monitor", "fstype", "uid", "unit"}
    | {"grafana_folder", "rulename", "ref_id", "datasource_uid", "alert_rule_uid"}
)
"""Labels that say how bad it is, who looks after it, or how it was measured: of two alerts they are often the same."""

_OF_A_POD = {"container", "namespace", "pod"}
"""Labels that are of the exporter itself where its container is the job: a node exporter tells of its host."""

MOST_RESOURCE = 128
"""Bytes of a resource: it stands in a routing key, beside the component."""

_PORT = re.compile(r"(?:\[([0-9A-Fa-f:.]+)\]|([^:/\s]+)):[0-9]{1,5}")


def component_of(labels: Labels, wanted: Sequence[str] = ()) -> str:
    """Return what an alert is about: the first of the ``wanted`` labels as it is, or a host without its port."""
    if wanted:
        return next((labels[name] for name in wanted if labels.get(name)), "")
    names = _ADDRESS_LAST if _is_address(_host_of(labels.get("instance", ""))) else _ABOUT
    return _host_of(next((labels[name] for name in names if labels.get(name)), ""))


def resource_of(labels: Labels, wanted: Sequence[str] = ()) -> str:
    """Return the name of an alert, and the values of labels that tell it from others of that name.

    They are the ``wanted`` ones, or all that are no component and mean something: their values in the order of names.
    """
    name = labels.get("alertname", "")
    if wanted:
        return _joined(name, *(labels.get(each, "") for each in wanted if each != "alertname"))
    component = component_of(labels)
    is_own = labels.get("container") == labels.get("job") and labels.get("pod") != component
    left_out = _NO_NAMES | _OF_A_POD if is_own else _NO_NAMES
    others = [each for each in sorted(labels) if each not in left_out and not each.startswith("__")]
    resource = _joined(name, *(labels[each] for each in others if _host_of(labels[each]) != component))
    if len(resource.encode()) <= MOST_RESOURCE:
        return resource
    digest = fingerprint_of({each: labels[each] for each in others})
    return f"{resource.encode()[: MOST_RESOURCE - len(digest) - 2].decode(errors='ignore')}…{digest}"


def _joined(*parts: str) -> str:
    return "/".join(part for part in parts if part)


def fingerprint_of(labels: Labels) -> str:
    """Return what is the same for the same labels, and for no others."""
    return blake2b(repr(sorted(labels.items())).encode(errors="replace"), digest_size=8).hexdigest()


def _host_of(value: str) -> str:
    """Return an address without its port; a URL stays as it is."""
    found = _PORT.fullmatch(value)
    return value if found is None else found[1] or found[2]


def _is_address(host: str) -> bool:
    try:
        ip_address(host)
    except ValueError:
        return False
    return True
