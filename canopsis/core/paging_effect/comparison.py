"""Finds how a change affects who is on call, the gaps in cover, and the recipients of alerts."""

from collections.abc import Iterable

from canopsis.core import budget
from canopsis.core.paging_effect import duty_changes
from canopsis.core.paging_effect.alert_changes import AlertComparison
from canopsis.core.paging_effect.alert_inputs import TriedAlert
from canopsis.core.paging_effect.result import PagingEffect
from canopsis.core.paging_effect.versions import VersionPair
from canopsis.errors import InputError


def compare_versions(versions: VersionPair, alerts: Iterable[TriedAlert]) -> PagingEffect:
    """Return the effect of a change. If the work budget runs out, return a partial result marked as incomplete."""
    effect = PagingEffect()
    comparison = None
    try:
        with budget.limited():
            effect.on_call.extend(duty_changes.list_on_call(versions))
            effect.gaps.extend(duty_changes.list_gaps(versions))
            comparison = AlertComparison(versions)
            for alert in alerts:
                comparison.add(alert)
    except InputError:
        effect.is_complete = False
    effect.gaps.sort(key=lambda gap: (not gap.is_new, gap.hours.start))
    effect.alerts = [] if comparison is None else comparison.list_changes()
    return effect


def needs_confirmation(effect: PagingEffect) -> bool:
    has_loss = any(gap.is_new for gap in effect.gaps) or any(change.is_loss for change in effect.alerts)
    return has_loss or not effect.is_complete
