"""Maintains the groups of all open alarms incrementally: a change recomputes only the alarms that it affects.

Each alarm links to at most one other (see ``links.py``, then ``similar.py``). The end of the chain is its root cause.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from math import inf
from typing import NamedTuple

from msgspec import structs

from canopsis.core.alarms.alarm import MEMBER_RULE, Cause, GroupTitle
from canopsis.core.event_types.regroup import GroupMembership
from canopsis.core.grouping import links, similar
from canopsis.core.grouping.follower_counts import FollowerCounts
from canopsis.core.grouping.links import RECOVERY_GRACE, Edge
from canopsis.core.grouping.node import AlarmNode, GroupingKey, Rules, host_key
from canopsis.core.grouping.rule import GroupingRule

UNGROUPED = GroupMembership()

_NO_NODE = AlarmNode(id="", component="", resource=None, state=0, began=0.0, active=False)
"""Stands for an alarm before it is added and after it is removed. It has no keys."""


class _IdIndex[K]:
    """An index from a key to a set of alarm ids. Empty sets are dropped."""

    def __init__(self) -> None:
        self._sets: dict[K, set[str]] = {}

    def __getitem__(self, key: K) -> set[str]:
        return self._sets.get(key) or set()

    def __contains__(self, key: K) -> bool:
        return key in self._sets

    def has_any(self, keys: Iterable[K]) -> bool:
        return not self._sets.keys().isdisjoint(keys)

    def move(self, name: str, old: Sequence[K], new: Sequence[K]) -> None:
        if old == new:
            return
        for key in set(old):
            self._sets[key].discard(name)
            if not self._sets[key]:
                del self._sets[key]
        for key in new:
            self._sets.setdefault(key, set()).add(name)


class _ParentFailure(NamedTuple):
    """A host that is not known to be down, and the time since which all its parent hosts have been down."""

    host: str
    since: float


class _SimilarGroup(NamedTuple):
    key: str
    title: GroupTitle | None = None


_NO_SIMILAR_GROUP = _SimilarGroup("")


class CauseGraph:
    """The graph of open alarms and their causes. Call ``put`` and ``remove``, then ``settle`` to regroup.

    A host that is still up must not be grouped under its failed parent hosts, but alarms cannot show that it is up. So
    before ``settle``, look up the newest checks of ``hosts_behind_failed_parents``, and pass the OK ones to
    ``set_ok_hosts``.
    """

    def __init__(self, rules: Rules) -> None:
        self.nodes: dict[str, AlarmNode] = {}
        self.standing: dict[str, GroupMembership] = {}
        self._within = {rule.id: rule.act.within for rule in rules.rules}
        self._at_least = {rule.id: rule.rule.at_least for rule in rules.rules}
        self._rule_order = {rule.id: rule.place for rule in rules.rules}
        self._leaving_rules = {rule.id: rule.rule for rule in rules.rules if not rule.rule.page_followers}
        self._offers, self._wants, self._shares = (
            _IdIndex[GroupingKey](),
            _IdIndex[GroupingKey](),
            _IdIndex[GroupingKey](),
        )
        self._children, self._members = _IdIndex[str](), _IdIndex[str]()
        self._counts = FollowerCounts()
        self._named_by = _IdIndex[str]()
        """For each alarm, the alarms that name it by id as their cause."""
        self._edges: dict[str, Edge] = {}
        self._with_direct_cause: set[str] = set()
        """The ids of the alarms that are linked to a cause. A link to a similar alarm does not count."""
        self._similar_children = _IdIndex[str]()
        self._similar_groups: dict[str, _SimilarGroup] = {}
        """The groups of similar alerts, by the id of their head."""
        self._grace_deadlines: dict[str, float] = {}
        self._dirty: set[str] = set()
        self._changed_cause_keys: set[GroupingKey] = set()
        self._changed_similar_keys: set[GroupingKey] = set()
        self._parent_failures: dict[str, _ParentFailure] = {}
        """The failed parent hosts, by the id of each alarm that could be grouped under them."""
        self._alarms_per_failure: Counter[_ParentFailure] = Counter()
        self._ok_hosts: dict[str, float] = {}

    @property
    def next_deadline(self) -> float:
        """The next time at which a grace period ends. Followers get one to recover after their cause has."""
        return min(self._grace_deadlines.values(), default=inf)

    def put(self, node: AlarmNode, stored: GroupMembership = UNGROUPED) -> None:
        """Add or update an open alarm. Its stored group membership is used only if the alarm is new to the graph."""
        old = self.nodes.get(node.id)
        if old is None and stored != UNGROUPED:
            self._set_membership(node.id, stored)
            if stored.cause is not None:
                self._set_edge(node.id, Edge(stored.cause.via, stored.cause.by, stored.cause.detail))
        if old != node:
            self.nodes[node.id] = node
            self._reindex(node.id, old, node)

    def remove(self, alarm_id: str) -> None:
        if (old := self.nodes.pop(alarm_id, None)) is not None:
            self._reindex(alarm_id, old, None)

    def hosts_behind_failed_parents(self) -> dict[str, float]:
        """Return the hosts that may be unreachable, each with the time at which its parent hosts failed.

        Such a host has an active alarm but is not reported down. The alarm is grouped under the parents' failure,
        unless the host has had an OK check since.
        """
        self._update_parent_failures(self._changed_alarms())
        return dict(self._alarms_per_failure.keys())

    def set_ok_hosts(self, checked_at: Mapping[str, float]) -> None:
        """Record which hosts reported OK in their newest check. ``checked_at`` maps host names to check times."""
        if checked_at == self._ok_hosts:
            return
        was_reachable = {name: self._host_is_reachable(name) for name in self._parent_failures}
        self._ok_hosts = dict(checked_at)
        self._dirty.update(name for name, before in was_reachable.items() if self._host_is_reachable(name) != before)

    def settle(self, now: float) -> set[str]:
        """Recompute the groups that changes have affected. Return the ids of the alarms whose membership changed."""
        for name in [name for name, until in self._grace_deadlines.items() if until <= now]:
            del self._grace_deadlines[name]
            self._dirty |= self._children[name]
        dirty = self._changed_alarms()
        self._dirty = set()
        self._changed_cause_keys.clear()
        self._update_parent_failures(dirty)
        dirty = {name for name in dirty if self._may_have_links(name)}
        edges = self._find_direct_edges(dirty, now)
        renamed = self._regroup_similar(dirty, edges)
        moved = {name for name, edge in edges.items() if edge != self._edges.get(name)}
        old_and_new = (edge for name in moved for edge in (self._edges.get(name), edges[name]))
        heads = {head for edge in old_and_new for head in _similar_head_ids(edge)}
        had_members = {head: head in self._similar_children for head in heads}
        for name in moved:
            self._set_edge(name, edges[name])
        # When an alarm becomes or stops being the head of similar alerts, the group key of its followers changes.
        # Any other head only needs a new count, so adding a member does not recompute the other members.
        switched = {head for head in heads if had_members[head] != (head in self._similar_children)}
        return self._update_memberships(heads | self._with_descendants(dirty | moved | switched | renamed))

    def _may_have_links(self, name: str) -> bool:
        """Return whether an alarm is grouped with others or could be. If not, regrouping can skip it."""
        if name in self._edges or name in self.standing or name in self._children or name in self._members:
            return True
        node = self.nodes.get(name)
        return node is not None and bool(
            node.placed or node.member_ids or node.shares or self._offers.has_any(node.wants)
        )

    def _changed_alarms(self) -> set[str]:
        """Return the ids of the alarms that changed since the last recomputation, or whose possible causes did."""
        return self._dirty.union(*(self._wants[key] for key in self._changed_cause_keys))

    def _update_parent_failures(self, names: set[str]) -> None:
        best = cache(self._best_cause)
        failed_at_by_uplinks: dict[tuple[str, ...], float | None] = {}
        for name in names:
            node, failure = self.nodes.get(name), None
            if node is not None and node.uplinks:
                if node.uplinks not in failed_at_by_uplinks:
                    times = (uplink.failed_at for uplink in links.failed_uplinks(node, best))
                    failed_at_by_uplinks[node.uplinks] = max(times, default=None)
                since = failed_at_by_uplinks[node.uplinks]
                host_is_down = host_key(node.component) in self._offers
                if since is not None and not host_is_down:
                    failure = _ParentFailure(node.component, since)
            if failure != self._parent_failures.get(name):
                self._set_parent_failure(name, failure)

    def _set_parent_failure(self, name: str, failure: _ParentFailure | None) -> None:
        if (old := self._parent_failures.pop(name, None)) is not None:
            self._alarms_per_failure[old] -= 1
            if not self._alarms_per_failure[old]:
                del self._alarms_per_failure[old]
        if failure is not None:
            self._parent_failures[name] = failure
            self._alarms_per_failure[failure] += 1

    def _host_is_reachable(self, name: str) -> bool:
        """Return whether the host of an alarm reported OK after its parent hosts failed."""
        failure = self._parent_failures.get(name)
        return failure is not None and self._ok_hosts.get(failure.host, failure.since) > failure.since

    def _reindex(self, name: str, old: AlarmNode | None, new: AlarmNode | None) -> None:
        before, after = old or _NO_NODE, new or _NO_NODE
        self._wants.move(name, before.wants, after.wants)
        if before.offers or after.offers:
            self._offers.move(name, before.offers, after.offers)
            self._changed_cause_keys.update(before.offers, after.offers)
        if before.shares or after.shares:
            self._shares.move(name, before.shares, after.shares)
            self._changed_similar_keys.update(before.shares, after.shares)
        if not after.shares:
            self._similar_groups.pop(name, None)
        if before.placed or after.placed or before.member_ids or after.member_ids:
            self._named_by.move(name, _named_causes(before), _named_causes(after))

        self._dirty.add(name)
        self._dirty.update(self._children[name], self._named_by[name])
        if old is None or new is None:
            self._dirty |= self._members[name]

    def _set_edge(self, name: str, edge: Edge | None) -> None:
        old = self._edges.get(name)
        if edge is None:
            del self._edges[name]
        else:
            self._edges[name] = edge
        self._children.move(name, (old.to,) if old else (), (edge.to,) if edge else ())
        self._similar_children.move(name, _similar_head_ids(old), _similar_head_ids(edge))

    def _find_direct_edges(self, dirty: set[str], now: float) -> dict[str, Edge | None]:
        best = cache(self._best_cause)
        edges: dict[str, Edge | None] = dict.fromkeys(dirty)
        for node in self._open_nodes(dirty):
            old = self._edges.get(node.id)
            edge = (
                links.manual_edge(node, self.nodes)
                or links.find_member_edge(node, old, nodes=self.nodes, best=best)
                or links.find_cause_edge(
                    node, old, best=best, within=self._within, host_is_reachable=self._host_is_reachable(node.id)
                )
            )
            edges[node.id] = edge or self._retained_edge(node, old, now)
        for name, edge in edges.items():
            has_cause = edge is not None and edge.by != "field"
            if has_cause != (name in self._with_direct_cause):
                self._with_direct_cause ^= {name}
        return edges

    def _best_cause(self, key: GroupingKey) -> AlarmNode | None:
        """Return the likeliest root cause among the alarms indexed under a key: host alarms first, then the oldest."""
        return min(self._open_nodes(self._offers[key]), key=_rank) if key in self._offers else None

    def _retained_edge(self, node: AlarmNode, old: Edge | None, now: float) -> Edge | None:
        """Return the link to keep between an alarm and its previous cause after either has recovered, or None.

        This keeps a group intact while its alarms clear.
        """
        root = self.standing.get(node.id, UNGROUPED).cause
        ungrouped_by_operator = node.placed is not None and not node.placed.cause
        if old is None or root is None or ungrouped_by_operator:
            return None
        if node.active:
            member = self.nodes.get(old.to) if old.detail == MEMBER_RULE else None
            if member is not None and not links.is_causing_member(member, node):
                return None
            return old if old.by != "field" and self._stays_grouped(node, old.to, now) else None
        if root.alarm_id not in self.nodes:
            return None
        return old if old.to in self.nodes else old._replace(to=root.alarm_id)

    def _stays_grouped(self, node: AlarmNode, cause_id: str, now: float) -> bool:
        """Return whether an alarm stays under a cause that was cancelled, or has just recovered."""
        cause = self.nodes.get(cause_id)
        if cause is None:
            return False
        if cause.is_cancelled:
            # A cancellation mutes the group that the alarm led at that time, so that group stays together.
            return node.id in self._members[cause_id] and not node.was_ok_since(cause)
        if not links.is_recovering(node, cause, now):
            return False
        self._grace_deadlines[cause_id] = cause.began + RECOVERY_GRACE
        return True

    def _regroup_similar(self, dirty: set[str], edges: dict[str, Edge | None]) -> set[str]:
        """Recompute the affected groups of similar alerts, and add their links to ``edges``.

        Returns the ids of the heads whose group has another key than before.
        """
        keys = self._take_changed_similar_keys(dirty)
        candidate_ids = set[str]().union(*(self._shares[key] for key in keys))
        for name in candidate_ids:
            self._similar_groups.pop(name, None)
        ungrouped = candidate_ids - self._with_direct_cause
        edges |= dict.fromkeys(ungrouped)
        renamed = set()
        # An alarm with several keys belongs to the first group that takes it.
        for key in sorted(keys, key=lambda key: (self._rule_order[key.rule], repr(key.values))):
            stored_key, candidates = similar.encode_key(key), self._open_nodes(self._shares[key] & ungrouped)
            present = [node for node in candidates if self._get_stored_similar_key(node.id) == stored_key]
            members = similar.select_members(
                candidates, present, within=self._within[key.rule], at_least=self._at_least[key.rule]
            )
            if not members:
                continue
            former_heads = {self._edges[node.id].to if node.id in self._edges else node.id for node in present}
            head, member_ids = similar.choose_head(members, former_heads), {node.id for node in members}
            ungrouped -= member_ids
            listed = (member_ids | self._find_inactive_members(former_heads)) - {head.id}
            edges |= dict.fromkeys(listed, Edge(head.id, "field", key.rule))
            self._similar_groups[head.id] = _SimilarGroup(stored_key, similar.build_title(members))
            if listed and self._get_stored_similar_key(head.id) != stored_key:
                renamed.add(head.id)
        return renamed

    def _take_changed_similar_keys(self, dirty: set[str]) -> set[GroupingKey]:
        """Return the keys of the changed alarms, and those of the other groups that compete for the same alarms."""
        unvisited = self._changed_similar_keys.union(*(node.shares for node in self._open_nodes(dirty)))
        self._changed_similar_keys = set()
        keys: set[GroupingKey] = set()
        while unvisited:
            keys |= unvisited
            nodes = (self.nodes[name] for key in unvisited for name in self._shares[key])
            unvisited = {key for node in nodes if len(node.shares) > 1 for key in node.shares} - keys
        return keys

    def _get_stored_similar_key(self, name: str) -> str:
        """Return the key of the group of similar alerts that an alarm was itself a member of, or ""."""
        membership = self.standing.get(name, UNGROUPED)
        if membership.cause is not None:
            return membership.cause.similar if membership.cause.by == "field" else ""
        return "" if membership.followers is None else membership.followers.similar

    def _find_inactive_members(self, head_ids: set[str]) -> set[str]:
        """Return the recovered and cancelled members, which stay in their group's line until they are resolved."""
        names = head_ids.union(*(self._similar_children[head_id] for head_id in head_ids)) - self._with_direct_cause
        return {node.id for node in self._open_nodes(names) if not node.active and node.placed is None}

    def _with_descendants(self, names: set[str]) -> set[str]:
        reached, fresh = set(names), names
        while fresh := set[str]().union(*(self._children[name] for name in fresh)) - reached:
            reached |= fresh
        return reached

    def _update_memberships(self, names: set[str]) -> set[str]:
        """Update the root cause of these alarms, then the group sizes of their old and new root causes."""
        before = {name: self.standing.get(name, UNGROUPED) for name in names}
        for name in names:
            self._keep_key_of_ended_group(name)
        roots: dict[str, str] = {}
        for name in names:
            self._set_membership(
                name, GroupMembership(self._root_cause(name, roots)) if name in self.nodes else UNGROUPED
            )
        affected_roots = {
            membership.cause.alarm_id for membership in before.values() if membership.cause is not None
        } | {cause.alarm_id for name in names if (cause := self.standing.get(name, UNGROUPED).cause)}
        for name in (affected_roots | names) & self.nodes.keys():
            old = self.standing.get(name, UNGROUPED)
            before.setdefault(name, old)
            if name in self._members:
                key, title = self._get_similar_group(name)
                followers = structs.replace(self._counts.summarise(self.nodes[name]), similar=key, title=title)
                self._set_membership(name, GroupMembership(followers=followers))
            elif old.followers is not None:
                self._set_membership(name, GroupMembership(old.cause))
        return {
            name for name, old in before.items() if name in self.nodes and self.standing.get(name, UNGROUPED) != old
        }

    def _root_cause(self, name: str, roots: dict[str, str]) -> Cause | None:
        root, old = self._find_root(name, roots), self.standing.get(name, UNGROUPED).cause
        head = self._find_similar_head(root)
        if head != name:
            edge, key = self._edges[name], self._get_similar_group(head).key
            leaving_rule = self._find_leaving_rule(name, root)
            return Cause(
                head,
                self.nodes[head].name,
                edge.by,
                edge.detail,
                edge.to,
                similar=key,
                root_id=root if key and root != name else "",
                is_left_to_cause=leaving_rule is not None,
                informs_team=leaving_rule is not None and leaving_rule.inform_followers,
            )
        # An inactive alarm keeps its resolved cause, as a record of the group that it was in.
        cause_was_resolved = old is not None and old.alarm_id not in self.nodes
        return old if cause_was_resolved and not self.nodes[name].active else None

    def _find_similar_head(self, root: str) -> str:
        """Return the alarm that heads a root cause's line: a similar alarm, or else the root cause itself."""
        edge = self._edges.get(root)
        return edge.to if edge is not None and edge.by == "field" and edge.to not in self._edges else root

    def _get_similar_group(self, head: str) -> _SimilarGroup:
        if head not in self._similar_children or head in self._edges:
            return _NO_SIMILAR_GROUP
        return self._similar_groups.get(head, _NO_SIMILAR_GROUP)

    def _keep_key_of_ended_group(self, name: str) -> None:
        """A group without an active member has no key to compute. It keeps the stored one until it is resolved."""
        if name in self._similar_children and name not in self._similar_groups and name in self.nodes:
            link = self._edges[min(self._similar_children[name])]
            self._similar_groups[name] = _SimilarGroup(self._get_stored_similar_key(name) or link.detail)

    def _find_leaving_rule(self, name: str, root: str) -> GroupingRule | None:
        """Return the rule with ``page_followers: false`` that matches an alarm, and links it or one of its causes.

        A service follows its host before any rule, and must be spared too if that host is behind the rule's cause.
        """
        if not self._leaving_rules or root == name:
            return None
        own_keys = {key for node in self._open_nodes([name]) for key in node.wants}
        linked, visited = name, {root}
        while linked not in visited and (edge := self._edges.get(linked)):
            visited.add(linked)
            if edge.by == "cause" and edge.detail in self._leaving_rules:
                keys = (key for node in self._open_nodes([linked]) for key in node.wants if key.rule == edge.detail)
                if linked == name or not own_keys.isdisjoint(keys):
                    return self._leaving_rules[edge.detail]
            linked = edge.to
        return None

    def _find_root(self, name: str, roots: dict[str, str]) -> str:
        """Follow an alarm's chain of causes to the last alarm that explains it. ``roots`` caches the results.

        In a cycle, host alarms are preferred as the root, then the oldest.
        """
        path: dict[str, None] = {}
        while name not in roots and name not in path and name in self._edges and self._edges[name].by != "field":
            path[name] = None
            name = self._edges[name].to
        visited = list(path)
        if name in path:
            cycle = visited[visited.index(name) :]
            name = min(self._open_nodes(cycle), key=_rank).id
            visited = visited[: visited.index(name)]
        root = roots.setdefault(name, name)
        for node in self._open_nodes(reversed(visited)):
            # Each link of a chain can hold although its end does not explain this alarm. It then leads its own group.
            if node.active and self._edges[node.id].by != "hand" and not links.can_follow(node, self.nodes[root]):
                root = node.id
            roots[node.id] = root
        return root

    def _set_membership(self, name: str, standing: GroupMembership) -> None:
        old = self.standing.pop(name, UNGROUPED)
        if standing != UNGROUPED:
            self.standing[name] = standing
        self._members.move(name, _root_ids(old), _root_ids(standing))
        self._counts.update(name, self.nodes.get(name), standing.cause)

    def _open_nodes(self, names: Iterable[str]) -> list[AlarmNode]:
        return [self.nodes[name] for name in names if name in self.nodes]


def _rank(node: AlarmNode) -> tuple[bool, float, str]:
    return node.resource is not None, node.began, node.id


def _named_causes(node: AlarmNode) -> tuple[str, ...]:
    return node.member_ids if node.placed is None else (node.placed.cause, *node.member_ids)


def _similar_head_ids(edge: Edge | None) -> tuple[str, ...]:
    return (edge.to,) if edge is not None and edge.by == "field" else ()


def _root_ids(standing: GroupMembership) -> tuple[str, ...]:
    return () if standing.cause is None else (standing.cause.alarm_id,)
