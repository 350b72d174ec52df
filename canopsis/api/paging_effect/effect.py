"""Finds the effect of a draft, and limits it to what the caller may see."""

from dataclasses import replace
from functools import cache
from itertools import chain
from typing import cast

from msgspec import structs

from canopsis.api.auth import Identity
from canopsis.api.http.call import Call
from canopsis.api.http.visibility import may_see_addresses
from canopsis.api.notifications.stored_configuration import read_configuration
from canopsis.api.on_call.team_scope import find_own_rota_ids
from canopsis.api.rules.references import may_read
from canopsis.core import budget
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.stored_configuration import WINDOW
from canopsis.core.entities import silence_rule
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.mistakes import find_mistakes
from canopsis.core.notifications.recipients.address_masking import mask_addresses
from canopsis.core.paging_effect.alert_inputs import AlertInputs
from canopsis.core.paging_effect.comparison import compare_versions, needs_confirmation
from canopsis.core.paging_effect.periods import coming_days
from canopsis.core.paging_effect.preview import PAGING_KINDS
from canopsis.core.paging_effect.result import PagingEffect
from canopsis.core.paging_effect.seen_alerts import collect_conditions
from canopsis.core.paging_effect.versions import ConfigVersion, VersionPair
from canopsis.core.references.fields import TEAM
from canopsis.errors import InputError
from canopsis.store import paging_effect
from canopsis.store.dry_run import read_entity


def find_effect(call: Call, draft: ConfigDraft) -> PagingEffect | None:
    """Return what a draft does to paging, or None if it changes nothing that paging depends on. Raises StoreError."""
    changes_rules = bool(draft.logins or draft.successors) or any(map(_concerns_paging, draft.items.items()))
    if not changes_rules and not draft.entities:
        return None
    # Stored rules must load, however long that takes. The draft has been validated within the request's limit.
    with budget.unlimited():
        versions = VersionPair(call.ask(read_configuration, coming_days(call.now), PAGING_KINDS), draft)
    scope = call.site.roles.reach(cast(Identity, call.identity), "alarms:read", "notifications:read")
    only = () if changes_rules else draft.entities.keys()
    seen = call.ask(paging_effect.read_seen_alerts, collect_conditions(versions), scope, call.now, only)
    watched = []
    if draft.changes_any(silence_rule.KIND.name):
        rule_ids = versions.stored.list_ids(silence_rule.KIND.name)
        watched = call.ask(paging_effect.read_watched_entities, rule_ids, scope)

    inputs = AlertInputs(versions, cache(lambda entity_id: call.ask(read_entity, entity_id)))
    alerts = chain(map(inputs.build_seen, seen.alerts), inputs.list_mapped(), inputs.list_silences(watched))
    effect = compare_versions(versions, alerts)
    effect.alarms_checked = seen.alarm_count
    effect.is_complete &= seen.is_complete and len(watched) < paging_effect.MAX_WATCHED
    _remove_foreign_duties(call, effect, draft)
    if not may_see_addresses(call):
        _mask_addresses(effect)
    effect.needs_confirmation = needs_confirmation(effect)
    return effect


def list_mistakes(call: Call, draft: ConfigDraft) -> list[str]:
    """Return the likely mistakes in the paging that a draft leaves, if it changes paging. Raises StoreError."""
    may_see_all = all(may_read(call, kind) for kind in (notification_rule.KIND.name, TEAM))
    if not may_see_all or not any(map(_concerns_paging, draft.items.items())):
        return []
    with budget.unlimited():
        stored = call.ask(read_configuration, coming_days(call.now), PAGING_KINDS)
        after = ConfigVersion(stored.with_draft(draft), stored.get_recipients(draft), call.now)
    try:
        with budget.limited():
            return find_mistakes(after.configuration.rules, after.readiness, call.now)
    except InputError:
        return ["the rules and rotas are too many to be searched for mistakes"]


def _concerns_paging(item: tuple[tuple[str, str], dict[str, object] | None]) -> bool:
    (kind, _), document = item
    is_endless_window = kind == WINDOW and document is not None and not document.get("stop")
    return kind in PAGING_KINDS or is_endless_window


def _remove_foreign_duties(call: Call, effect: PagingEffect, draft: ConfigDraft) -> None:
    """Keep what the caller edits, and what the readiness check would show them."""
    scope = call.site.roles.reach(cast(Identity, call.identity), "on_call:read")
    own_rota_ids = find_own_rota_ids(replace(call, scope=scope))
    if own_rota_ids is not None:
        effect.on_call = [
            duty for duty in effect.on_call if (duty.kind, duty.id) in draft.items or duty.id in own_rota_ids
        ]
        effect.gaps = [
            gap
            for gap in effect.gaps
            if (gap.kind, gap.id) in draft.items or gap.rota in own_rota_ids or may_read(call, gap.kind)
        ]


def _mask_addresses(effect: PagingEffect) -> None:
    for duty in effect.on_call:
        duty.before = duty.before and list(map(mask_addresses, duty.before))
        duty.after = list(map(mask_addresses, duty.after))
    for change in effect.alerts:
        for recipients in (change.before, change.after):
            recipients[:] = [structs.replace(known, name=mask_addresses(known.name)) for known in recipients]
