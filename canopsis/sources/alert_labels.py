"""Derives the entity and the fingerprint of a Prometheus-style alert from its labels.

All alerts from one exporter share its address, so other labels are needed to distinguish the monitored objects.
"""

import re
from collections.abc import Mapping, Sequence
from ipaddress import ip_address

from canopsis.core.alarms.labels import fingerprint_of, without_replica

Labels = Mapping[str, str]

_HOSTS = ("host", "hostname", "node", "nodename")
_COMPONENT_LABELS = (*_HOSTS, "instance", "pod", "namespace", "service", "job")
"""The labels that can name an alert's host (component), in order of preference."""

_ADDRESS_LAST = (*_HOSTS, "pod", "namespace", "instance", "service", "job")
"""The order of preference when ``instance`` is an IP address. In a cluster, that is the exporter and not its target."""

_NON_IDENTIFYING = frozenset(
    {"alertname", "severity", "priority", "level", "team", "owner", "job", "instance", "service", "endpoint"}
    | {"metrics_path", "scheme", "prometheus", "prometheus_replica", "monitor", "fstype", "uid", "unit"}
    | {"grafana_folder", "rulename", "ref_id", "datasource_uid", "alert_rule_uid"}
)
"""Labels left out of the resource name. They describe severity, ownership or measurement, not the monitored object."""

_POD_LABELS = {"container", "namespace", "pod"}
"""Labels that describe the exporter's own pod when the container equals the job, as with a node exporter."""

_RENAMED_LABELS = {f"exported_{name}": name for name in (*_POD_LABELS, "node", "instance", "job", "service")}

MAX_RESOURCE_BYTES = 128
"""Maximum bytes of a resource name. Changing it would rename existing entities."""

_KUBE_STATE_METRICS = "kube-state-metrics"
_NODE_EXPORTER = re.compile(r"node[-_]exporter")

_PORT = re.compile(r"(?:\[([0-9A-Fa-f:.]+)\]|([^:/\s]+)):[0-9]{1,5}")


def component_of(labels: Labels, wanted: Sequence[str] = ()) -> str:
    """Return an alert's component: the first of the ``wanted`` labels, or by default its host without the port."""
    if wanted:
        return next((labels[name] for name in wanted if labels.get(name)), "")
    names = _ADDRESS_LAST if _is_address(_host_of(labels.get("instance", ""))) else _COMPONENT_LABELS
    return _host_of(next((labels[name] for name in names if labels.get(name)), ""))


def resource_of(labels: Labels, wanted: Sequence[str] = ()) -> str:
    """Build an alert's resource name from its ``alertname`` and the label values that distinguish it.

    These are the ``wanted`` labels, or by default all identifying labels except the component, sorted by name.
    """
    name = labels.get("alertname", "")
    if wanted:
        return _join_parts(name, *(labels.get(label, "") for label in wanted if label != "alertname"))
    component = component_of(labels)
    is_exporter_pod = labels.get("container") == labels.get("job") and labels.get("pod") != component
    left_out = _NON_IDENTIFYING | _POD_LABELS if is_exporter_pod else _NON_IDENTIFYING
    others = [label for label in sorted(labels) if label not in left_out and not label.startswith("__")]
    resource = _join_parts(name, *(labels[other] for other in others if _host_of(labels[other]) != component))
    if len(resource.encode()) <= MAX_RESOURCE_BYTES:
        return resource
    digest = fingerprint_of({other: labels[other] for other in others})
    return f"{resource.encode()[: MAX_RESOURCE_BYTES - len(digest) - 2].decode(errors='ignore')}…{digest}"


def target_names(labels: Labels, wanted: Sequence[str] = ()) -> tuple[str, str]:
    """Return the component and the resource of mapping 2, which names the monitored object instead of its exporter.

    ``wanted`` are the labels that the user prefers for the component. The component is empty if no label names one.
    """
    target = _without_exporter(without_replica(labels))
    component = component_of(target, wanted) or component_of(target) or target.get("cluster", "")
    identifying = [name for name in sorted(target) if name not in _NON_IDENTIFYING and not name.startswith("__")]
    values = [target.get(name, "") for name in (*identifying, "unit", "service")]
    if target.get("job") not in values:
        values.append(target.get("job", ""))
    instance = target.get("instance", "")
    port = instance.rpartition(":")[2] if _PORT.fullmatch(instance) and instance != component else ""
    details = [value for value in values if _host_of(value) != component]
    return component, _join_parts(target.get("alertname", ""), *details, port)


def _without_exporter(labels: Labels) -> Labels:
    """Remove the labels that Kubernetes service discovery adds about an exporter's own pod."""
    job, pod = labels.get("job", ""), labels.get("pod", "")
    left_out: set[str] = set()
    if _KUBE_STATE_METRICS in job or _KUBE_STATE_METRICS in labels.get("service", ""):
        left_out = {"instance", "job", "service"}
        if _KUBE_STATE_METRICS in pod:
            left_out |= {"pod", "container"}
        if labels.get("container") in (_KUBE_STATE_METRICS, "kube-rbac-proxy-main"):
            left_out.add("container")
    elif "exporter" in pod and job != "kubelet":
        # The kubelet reports on other pods, so there the exporter is what has failed.
        left_out = {"pod", "container"}
        # A node exporter has the address of its node, and a probe that of its target.
        if _NODE_EXPORTER.search(pod) or "blackbox" in pod:
            left_out |= {"namespace", "service"}
    kept = {name: value for name, value in labels.items() if name not in left_out}
    # Prometheus renames a metric's own label if the exporter has one of the same name.
    for renamed, name in _RENAMED_LABELS.items():
        if exported := kept.pop(renamed, ""):
            kept[name] = exported
    return kept


def _join_parts(*parts: str) -> str:
    return "/".join(part for part in parts if part)


def _host_of(value: str) -> str:
    """Remove the port from ``host:port``. Other values, such as URLs, are returned unchanged."""
    match = _PORT.fullmatch(value) if ":" in value else None
    return value if match is None else match[1] or match[2]


def _is_address(host: str) -> bool:
    # Most hosts are names, and ``ip_address`` is slow to reject one.
    if ":" not in host and not host[-1:].isdigit():
        return False
    try:
        ip_address(host)
    except ValueError:
        return False
    return True
