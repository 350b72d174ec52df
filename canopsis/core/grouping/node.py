"""Reduces an open alarm to a graph node, with the keys that match it to possible causes."""

from collections.abc import Hashable, Mapping
from functools import lru_cache
from typing import Any

import msgspec

from canopsis.core.alarms.alarm import MEMBER_RULE, TEST_TAG, ManualGrouping, ServiceReport
from canopsis.core.grouping.rule import CompiledGroupingRule, GroupingRule
from canopsis.core.grouping.shared_fields import read_label
from canopsis.core.rules.rule_set import LoadedRule, RuleSet
from canopsis.core.subject import NAMES

Rules = RuleSet[GroupingRule, CompiledGroupingRule]

DOWN = (2, 3)
"""The states of a host alarm that mean that the host is down or unreachable."""

DEVICE_CONNECTORS = ("snmp", "syslog", "mail")
"""The connectors of the messages that a device sends about itself."""

REALM_LABELS = ("cluster", "env")
"""An alarm is not the cause of one that has another value in one of these labels or attributes."""

_REALM_PREFIXES = tuple(f"{name}:" for name in REALM_LABELS)

_MAX_CACHED_HOSTS = 20_000

BASE_FIELDS = frozenset(
    {*NAMES, "state", "updated", "failed_at", "last_ok", "cancel", "maintenance", "tags", "parents", "needs", "placed"}
    | {"business_service", "arrived_late_at", "infos"}
)
"""The alarm fields that grouping always reads. Grouping rules can require more."""


class GroupingKey(msgspec.Struct, frozen=True, gc=False, order=True, cache_hash=True):
    """A lookup key that related alarms have in common.

    Attributes:
        rule: The id of a grouping rule. Empty for the built-in grouping under a host that is down.
        values: The alarm's values in the fields that the rule compares, or else the name of that host.
    """

    rule: str
    values: tuple[Hashable, ...]


@lru_cache(maxsize=_MAX_CACHED_HOSTS)
def host_key(name: str) -> GroupingKey:
    """Return the lookup key by which the alarms on a host find that host's "down" alarm as their root cause."""
    return GroupingKey("", (name,))


def service_key(service_id: str) -> GroupingKey:
    """Return the lookup key by which a business service finds the alarm of another one that it contains."""
    return GroupingKey(MEMBER_RULE, (service_id,))


class TitleLabels(msgspec.Struct, frozen=True, gc=False):
    """The labels of an alarm from which a group of similar alerts gets its title. ``name`` is the alert's name."""

    name: str = ""
    pod: str = ""
    namespace: str = ""
    cluster: str = ""


class AlarmNode(msgspec.Struct, frozen=True, gc=False):
    """An open alarm, reduced to the fields that grouping needs.

    Attributes:
        began: When the alarm entered its current state.
        active: The alarm is neither OK nor cancelled.
        uplinks: The parents of its host.
        offers: The lookup keys, such as "host sw1 is down", by which other alarms find this one as their cause.
        wants: The lookup keys by which this alarm finds its own cause.
        shares: The lookup keys by which it is grouped with similar alarms, in the order of their rules.
        failed_at: When its current or last failure began.
        last_ok: When its check last reported OK before that failure. 0 if unknown.
        arrived_late_at: As in ``Alarm``.
        is_silenced: An Alertmanager silence mutes it, so it is nobody's cause.
        realm: Its values of the ``REALM_LABELS``, as tags such as ``env:staging``.
        is_from_device: Its host has reported the problem itself, as in a trap.
        service: The business service whose state the alarm reports, if any.
        member_ids: The alarms of the hosts and services that this business service may follow.
    """

    id: str
    component: str
    resource: str | None
    state: int
    began: float
    active: bool
    placed: ManualGrouping | None = None
    needs: tuple[str, ...] = ()
    uplinks: tuple[str, ...] = ()
    offers: tuple[GroupingKey, ...] = ()
    wants: tuple[GroupingKey, ...] = ()
    shares: tuple[GroupingKey, ...] = ()
    failed_at: float = 0.0
    last_ok: float = 0.0
    arrived_late_at: float = 0.0
    in_maintenance: bool = False
    is_from_device: bool = False
    service: ServiceReport | None = None
    member_ids: tuple[str, ...] = ()
    is_silenced: bool = False
    realm: tuple[str, ...] = ()
    title_labels: TitleLabels = TitleLabels()

    def shares_realm(self, other: AlarmNode) -> bool:
        """Return whether the two alarms agree in each of the ``REALM_LABELS`` that both have."""
        for prefix in _REALM_PREFIXES if self.realm and other.realm else ():
            own, others = ({tag for tag in node.realm if tag.startswith(prefix)} for node in (self, other))
            if own and others and own.isdisjoint(others):
                return False
        return True

    def was_ok_since(self, other: AlarmNode) -> bool:
        """Return whether this alarm's check was OK after ``other`` began to fail, so ``other`` is not its cause."""
        return self.last_ok > other.failed_at

    @property
    def is_cancelled(self) -> bool:
        """Whether an operator has cancelled the alarm, and its check still fails."""
        return bool(self.state) and not self.active

    @property
    def name(self) -> str:
        if self.service is not None:
            return self.service.name
        return self.component if self.resource is None else f"{self.component}/{self.resource}"


class _Links(msgspec.Struct, frozen=True, gc=False):
    """The fields of an ``AlarmNode`` by which it is linked to others. An inactive alarm has none."""

    needs: tuple[str, ...] = ()
    uplinks: tuple[str, ...] = ()
    offers: tuple[GroupingKey, ...] = ()
    wants: tuple[GroupingKey, ...] = ()
    shares: tuple[GroupingKey, ...] = ()
    member_ids: tuple[str, ...] = ()


_NO_LINKS, _NO_TITLE_LABELS = _Links(), TitleLabels()


def node_of(alarm: Mapping[str, Any], rules: Rules) -> AlarmNode:
    """Convert a stored alarm to an ``AlarmNode``, using the grouping rules active when it entered its current state."""
    state, began, maintenance = alarm["state"], alarm["updated"], alarm.get("maintenance")
    placed = ManualGrouping(**alarm["placed"]) if alarm.get("placed") else None
    is_active = bool(state) and not alarm.get("cancel")
    report = alarm.get("business_service")
    service = msgspec.convert(report, ServiceReport) if report and not report.get("is_budget") else None
    is_silenced = bool(maintenance and maintenance.get("is_silence"))
    links = _NO_LINKS
    if is_active and TEST_TAG not in alarm.get("tags", ()):
        links = _find_links(alarm, rules, placed=placed, service=service, is_silenced=is_silenced)
    return AlarmNode(
        id=alarm["_id"],
        component=alarm["component"],
        resource=alarm.get("resource"),
        state=state,
        began=began,
        active=is_active,
        placed=placed,
        needs=links.needs,
        uplinks=links.uplinks,
        offers=links.offers,
        wants=links.wants,
        shares=links.shares,
        failed_at=alarm.get("failed_at") or began,
        last_ok=alarm.get("last_ok", 0.0),
        arrived_late_at=float(alarm.get("arrived_late_at") or 0.0),
        in_maintenance=bool(maintenance),
        is_from_device=alarm.get("connector") in DEVICE_CONNECTORS,
        service=service,
        member_ids=links.member_ids,
        is_silenced=is_silenced,
        realm=_find_realm(alarm),
        title_labels=_read_title_labels(alarm) if links.shares else _NO_TITLE_LABELS,
    )


def _find_links(
    alarm: Mapping[str, Any],
    rules: Rules,
    *,
    placed: ManualGrouping | None,
    service: ServiceReport | None,
    is_silenced: bool,
) -> _Links:
    matching_rules = list(rules.matching(alarm, alarm["updated"])) if rules.rules else []
    link_types = {rule.rule.by for rule in matching_rules} if matching_rules else ()
    means_host_down = "host" in link_types or (alarm.get("resource") is None and alarm["state"] in DOWN)
    own_host = host_key(alarm["component"])
    offers: tuple[GroupingKey, ...] = (own_host,) if means_host_down else ()
    if service is not None:
        offers += (service_key(service.id),)
    if offering_rules := [rule for rule in rules.rules if _is_cause(rule, alarm)]:
        offers += _keys(offering_rules, alarm)
    if is_silenced:
        offers = ()
    ungrouped_by_operator = placed is not None and not placed.cause
    if "never" in link_types or ungrouped_by_operator:
        return _Links(offers=offers)

    needs, parents = tuple(alarm.get("needs", ())), alarm.get("parents", ())
    uplinks = tuple([parent for parent in parents if parent not in needs] if needs else parents or ())
    wants: tuple[GroupingKey, ...] = (own_host, *map(host_key, parents))
    shares: tuple[GroupingKey, ...] = ()
    member_ids: tuple[str, ...] = ()
    if service is not None:
        wants += tuple(service_key(cause.business_service) for cause in service.causes if cause.business_service)
        member_ids = tuple(cause.alarm_id for cause in service.causes if cause.alarm_id)
    if matching_rules:
        cause_rules = [rule for rule in matching_rules if rule.rule.by == "cause"]
        # A cause that explains only one of the alarm's alerts would hide the others.
        cause_keys = _keys([rule for rule in cause_rules if not rule.act.has_mixed_labels(alarm)], alarm)
        wants += tuple(key for key in cause_keys if key not in offers)
        if not alarm.get("maintenance"):
            shares = _keys([rule for rule in matching_rules if rule.rule.by == "field"], alarm)
    return _Links(needs=needs, uplinks=uplinks, offers=offers, wants=wants, shares=shares, member_ids=member_ids)


def _read_title_labels(alarm: Mapping[str, Any]) -> TitleLabels:
    def read(label: str) -> str:
        values = read_label(alarm, label)
        return values[0] if len(values) == 1 else ""

    resource, pod, namespace = alarm.get("resource") or "", read("pod"), read("namespace")
    # These two labels often describe the exporter, and are then left out of the entity's name.
    name_parts = (alarm["component"], *resource.split("/"))
    return TitleLabels(
        name=read("alertname") or ("" if alarm.get("business_service") else resource),
        pod=pod if pod in name_parts else "",
        namespace=namespace if namespace in name_parts else "",
        cluster=read("cluster"),
    )


def _find_realm(alarm: Mapping[str, Any]) -> tuple[str, ...]:
    realm = [tag for tag in alarm.get("tags", ()) if tag.startswith(_REALM_PREFIXES)]
    infos = alarm.get("infos") or {}
    for name in REALM_LABELS if infos else ():
        # The label of an alert outranks the attribute of its host, whose name another cluster may use too.
        if isinstance(infos.get(name), str) and not any(tag.startswith(f"{name}:") for tag in realm):
            realm.append(f"{name}:{infos[name]}")
    return tuple(realm)


def _is_cause(rule: LoadedRule[GroupingRule, CompiledGroupingRule], alarm: Mapping[str, Any]) -> bool:
    return rule.act.is_cause is not None and rule.act.is_cause(alarm) and rule.is_active(alarm["updated"])


def _keys(
    rules: list[LoadedRule[GroupingRule, CompiledGroupingRule]], alarm: Mapping[str, Any]
) -> tuple[GroupingKey, ...]:
    return tuple(GroupingKey(rule.id, values) for rule in rules for values in rule.act.keys(alarm))


def fields_read(rules: Rules) -> list[str]:
    return sorted(BASE_FIELDS.union(rules.fields, *(rule.act.fields for rule in rules.rules)))
