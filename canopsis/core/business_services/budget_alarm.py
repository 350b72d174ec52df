"""Decides whether a business service uses up its error budget too fast, or has exceeded it."""

from canopsis.core.business_services.business_service import BusinessService
from canopsis.core.business_services.figures import SlaFigures
from canopsis.core.business_services.health import CRITICAL, OK, WARNING
from canopsis.core.schedules.durations import text_of

BURN_SECONDS = 86_400


def budget_state(service: BusinessService, down: float, month: SlaFigures | None) -> tuple[int, str]:
    """Return the state and output of the error budget alarm. ``down`` is the last 24 hours' downtime in seconds."""
    healthy = OK, f"{service.label} is not using up its error budget."
    if service.sla is None or month is None or month.budget is None or month.budget_left is None:
        return healthy
    used = f"{service.label} was down for {text_of(down)} in the last 24 hours."
    budget = f"Its error budget of {text_of(month.budget)} for this month"
    if month.budget_left < 0:
        state = CRITICAL if service.sla.budget_exceeded == "critical" else WARNING
        opening = used if down else f"{service.label} misses its SLA."
        return state, f"{opening} {budget} is exceeded by {text_of(-month.budget_left)}."
    if not down or 100 * down < service.sla.burn_alarm * month.budget:
        return healthy
    return WARNING, f"{used} {budget} has {text_of(month.budget_left)} left."
