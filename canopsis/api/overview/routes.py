"""Routes for the overview: unhandled problems by cause, and alarms by hour."""

from __future__ import annotations

from flask import Response

from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many
from canopsis.store.alarms import problems
from canopsis.store.alarms.problems import ProblemQuery, TrendHour, TrendQuery, UnhandledProblem

resource = Resource("overview", service="overview")

resource.listing(
    "/problems",
    "List the causes that have unhandled alarms, the worst first.",
    problems.listing,
    ProblemQuery,
    subject="alarms",
    answer=UnhandledProblem,
)


@resource.get(
    "/alarm-trend",
    "Count the alarms that opened and were resolved in each of the last hours.",
    subject="alarms",
    bounded=True,
    query=TrendQuery,
    answer=TrendHour,
)
def alarm_trend(call: Call) -> Response:
    return many(call.ask(problems.trend, call.query, call.now))
