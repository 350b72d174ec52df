"""Routes for the overview: unhandled problems by cause, alarms per hour, and critical alarms that reached nobody."""

from dataclasses import replace

from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many, page_of
from canopsis.api.notifications.problem_states import resolve_problem_states
from canopsis.store import safety_check
from canopsis.store.alarms import problems
from canopsis.store.alarms.problems import ProblemQuery, TrendHour, TrendQuery, UnhandledProblem
from canopsis.store.safety_check import SafetyCheckEntry, SafetyCheckQuery

resource = Resource("overview", service="overview")

resource.listing(
    "/problems",
    "List the causes that have unhandled alarms, the worst first.",
    problems.listing,
    ProblemQuery,
    subject="alarms",
    prepare=resolve_problem_states,
    answer=UnhandledProblem,
)


@resource.get(
    "/alarm-trend",
    "Count the alarms that opened and were resolved in each of the last hours.",
    subject="alarms",
    bounded=True,
    query=TrendQuery,
    answer=TrendHour,
    paged=True,
)
def alarm_trend(call: Call) -> Response:
    return many(call.ask(problems.trend, resolve_problem_states(call, call.query), call.now))


@resource.get(
    "/safety-check",
    "List the alarms that have been critical or unknown for 15 minutes, and that no delivered message has named.",
    subject="alarms",
    bounded=True,
    query=SafetyCheckQuery,
    answer=SafetyCheckEntry,
)
def list_missed_alarms(call: Call) -> Response:
    page = call.ask(safety_check.listing, resolve_problem_states(call, call.query), call.now)
    return page_of(replace(page, counts={**page.counts, "lacks_fallback": call.site.readiness.lacks_fallback()}))
