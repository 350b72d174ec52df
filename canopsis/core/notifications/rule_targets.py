"""Classifies notification rules by whom they reach, because not every delivered message is a page."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass

from canopsis.core.notifications.recipients.receiver import PAGER_NOTIFIERS, Receiver
from canopsis.core.notifications.rule import NotificationRule
from canopsis.core.on_call.addresses import address_of


@dataclass(frozen=True, slots=True)
class RuleTargets:
    """Which rules and receivers of a site reach people.

    Attributes:
        feeds: The ids of the rules that feed a program.
        direct: The ids of the other rules that have their own notifier.
        impersonal: The ids of the rules that name neither a person nor a pager, such as one for a chat room.
        pagers: The ids of the receivers that are pagers.
    """

    feeds: Collection[str] = ()
    direct: Collection[str] = ()
    impersonal: Collection[str] = ()
    pagers: Collection[str] = ()


UNCLASSIFIED = RuleTargets()


def classify_rules(rules: Collection[NotificationRule], receivers: Iterable[Receiver]) -> RuleTargets:
    pagers = {receiver.id for receiver in receivers if receiver.is_pager}
    return RuleTargets(
        feeds={rule.id for rule in rules if rule.is_feed},
        direct={rule.id for rule in rules if rule.notifier and not rule.is_feed},
        impersonal={rule.id for rule in rules if not _reaches_people(rule, pagers)},
        pagers=pagers,
    )


def _reaches_people(rule: NotificationRule, pagers: Collection[str]) -> bool:
    addresses = [*rule.to, *(address for step in rule.escalate for address in step.to)]
    names_people = any(address in pagers or address_of(address).kind != "receiver" for address in addresses)
    return names_people or rule.notifier in PAGER_NOTIFIERS
