"""Says what is wrong and where, from the labels and annotations of an alert from Prometheus or Grafana.

The name of such an alarm lists every label value, which identifies it but is too long to read on a phone.
"""

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from canopsis.core.alarms.labels import REPLICA_LABELS, labels_by_name
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.messages.message_alerts import rank_alerts
from canopsis.core.notifications.messages.wording import one_line

MAX_PLACE = 50
"""Parts are left out of a longer place, so that the problem still begins within a subject's first 60 characters."""

MAX_BRIEF_PLACE = 40

MAX_GROUP_PLACE = 36
"""The limit if a long summary also has to leave room for the number of similar alerts."""

_MAX_LONG_PLACE = 70
"""A place that has no more parts to leave out, such as a URL, is cut to this length."""

_SCOPE_LABELS = ("namespace", "cluster", "env", "environment")

_OBJECT_LABELS = ("persistentvolumeclaim", "deployment", "statefulset", "daemonset", "job_name", "mountpoint", "pod")
"""An alert that has one of these labels is about that object. Its other labels are only details."""

_IGNORED_LABELS = REPLICA_LABELS.union(
    ("alertname", "severity", "instance", "job", "service", "container", "endpoint", "prometheus", "grafana_folder"),
    ("condition", "status", "phase", "reason", "state", "type", "fstype", "datid"),
    _SCOPE_LABELS,
)

_DOMAIN_NAME = re.compile(r"([\w-]*[A-Za-z][\w-]*)(?:\.[\w-]+){2,}")


class LeadAlert(NamedTuple):
    """The alert that a message names first."""

    labels: dict[str, str]
    annotations: dict[str, str]

    @property
    def name(self) -> str:
        return self.labels.get("alertname", "")


def find_lead_alert(snapshot: Mapping[str, Any], context: MessageContext) -> LeadAlert:
    """Return the first alert of a message. After a recovery it has the last labels, and no annotations."""
    firing = rank_alerts(snapshot, context)
    if firing:
        first = firing[0]
        labels = first.labels if first.overflow is None else first.overflow.common_labels
        return LeadAlert(labels_by_name(labels), labels_by_name(first.annotations))
    # A label in which the last alerts differed is empty.
    last_labels = labels_by_name(snapshot.get("alert_labels") or ())
    return LeadAlert({name: value for name, value in last_labels.items() if value}, {})


def describe_place(snapshot: Mapping[str, Any], labels: Mapping[str, str], limit: int = MAX_PLACE) -> str:
    """Return where an alert fires, such as ``db1 /var in prod`` or ``checkout in shop, prod``."""
    host = find_host(snapshot)
    name_parts = f"/{host}/{snapshot.get('resource') or ''}/"
    # The alarm's name leaves out the labels that describe only the exporter.
    named = {name: value for name, value in labels.items() if value and f"/{value}/" in name_parts}
    objects = _list_objects(named, host)
    scope_labels = labels if not host else {**labels, "namespace": named.get("namespace", "")}
    scopes = list(dict.fromkeys(filter(None, map(scope_labels.get, _SCOPE_LABELS))))
    if host in scopes and objects:
        host = ""
    elif host in scopes:
        scopes.remove(host)

    def join() -> str:
        return " in ".join(filter(None, (" ".join(filter(None, (host, *objects))), ", ".join(scopes))))

    if len(join()) > limit and (domain_name := _DOMAIN_NAME.fullmatch(host)):
        host = domain_name[1]
    while len(join()) > limit and len(objects) > 1:
        objects.pop()
    while len(join()) > limit and scopes and (host or len(scopes) > 1):
        scopes.pop(0 if host else -1)
    return one_line(join(), _MAX_LONG_PLACE)


def find_host(snapshot: Mapping[str, Any]) -> str:
    """Return an alarm's host, or "" if its source named none, and sent only its own address."""
    host: str = snapshot["component"]
    is_opsgenie = snapshot.get("connector") == "opsgenie"
    return "" if is_opsgenie and host.startswith(("http://", "https://")) else host


def _list_objects(named: Mapping[str, str], host: str) -> list[str]:
    """Return the label values that say which part of a host or a namespace has the problem."""
    known = next((named[name] for name in _OBJECT_LABELS if name in named), None)
    if known is not None:
        return [] if known == host else [known]
    others = [value for name, value in named.items() if name not in _IGNORED_LABELS]
    others = [value for value in others if value != host and not value.startswith("localhost")]
    service = named.get("service") or named.get("job", host)
    if not others and service != host and "exporter" not in service and service != "kubelet":
        return [service]
    return list(dict.fromkeys(others))
