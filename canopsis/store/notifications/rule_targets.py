"""Reads which notification rules and receivers reach people."""

from __future__ import annotations

from canopsis.core.notifications import rule
from canopsis.core.notifications.recipients import receiver
from canopsis.core.notifications.rule_targets import RuleTargets, classify_rules
from canopsis.store import rules
from canopsis.store.live_rules import parse_usable
from canopsis.store.mongo.client import Store


def read_rule_targets(db: Store) -> RuleTargets:
    """Classify all rules. Disabled ones are included, because their messages remain. Raises StoreError."""
    stored = rules.read_if_changed(db, (rule.KIND.name, receiver.KIND.name), {})
    assert stored is not None  # noqa: S101 - no version is known
    saved_rules = dict(parse_usable(rule.KIND, stored.of_kind[rule.KIND.name]))
    receivers = dict(parse_usable(receiver.KIND, stored.of_kind[receiver.KIND.name]))
    return classify_rules(saved_rules.values(), receivers.values())
