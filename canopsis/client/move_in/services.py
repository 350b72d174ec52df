"""Fetches an account's configuration from the APIs of Opsgenie, PagerDuty and Grafana OnCall.

Result pages are requested by number or offset. The links in responses are never followed, so the API token goes only
to the address that the user gave.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from urllib.parse import quote

from canopsis.client.move_in.client import AccessDeniedError, ServiceClient
from canopsis.errors import SiteError
from canopsis.formats.move_in import grafana_oncall, opsgenie, pagerduty
from canopsis.formats.move_in.account import CHECKED_PERIOD, Account, Document
from canopsis.formats.move_in.configuration import convert
from canopsis.formats.move_in.imported_file import ImportedFile
from canopsis.formats.move_in.unread_fields import FieldLedger

_PAGE_SIZE = 100
_OVERRIDE_PERIOD = timedelta(days=365)

_MARGIN = timedelta(days=2)
"""Widens the requested shifts, because the services round a period to days in their own time zone."""


@dataclass(frozen=True, kw_only=True)
class OnCallService:
    """How to import an account from an on-call service, such as PagerDuty.

    ``auth_prefix`` precedes the API token in the Authorization header. ``harmless`` is for ``FieldLedger``.
    """

    default_url: str
    auth_prefix: str
    accept: str = "application/json"
    fetch: Callable[[ServiceClient, datetime], Document]
    read: Callable[[Document, datetime], Account]
    harmless: Sequence[str]


def import_account(
    service: OnCallService,
    *,
    url: str,
    token: str,
    now: datetime,
    receivers: Mapping[str, str],
    report: Callable[[str], None],
) -> ImportedFile:
    """Fetch an account and convert it to configuration items. Raises SiteError."""
    headers = {"Authorization": service.auth_prefix + token, "Accept": service.accept}
    client = ServiceClient(url.rstrip("/"), headers, report)
    try:
        ledger = FieldLedger(service.harmless)
        data = {
            name: [
                ledger.track(re.sub("ies$", "y", name).removesuffix("s"), item) if isinstance(item, dict) else item
                for item in items
            ]
            for name, items in service.fetch(client, now).items()
        }
        account = service.read(data, now)
        ledger.add_notes(account.notes)
        return convert(account, now, receivers)
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        problem = f"the field {error} is missing" if isinstance(error, KeyError) else str(error)
        raise SiteError(f"{url} sent an unexpected response: {problem}. Check the service's name and --url.") from None


def _path(collection: str, item: Document) -> str:
    return f"{collection}/{quote(item['id'], safe='')}"


def _fetch_opsgenie(client: ServiceClient, now: datetime) -> Document:
    users = _opsgenie_list(client, "/v2/users", {"limit": _PAGE_SIZE})
    denied: list[str] = []
    for user in users:
        user["contacts"] = client.get(f"{_path('/v2/users', user)}/contacts")["data"]
        user["notification_rules"] = []
        with _recording_denial("personal notification rules", denied):
            user["notification_rules"] = _fetch_opsgenie_personal_rules(client, user)
    teams = [client.get(_path("/v2/teams", team))["data"] for team in _opsgenie_list(client, "/v2/teams", {})]
    for team in teams:
        team["routing_rules"] = []
        with _recording_denial(f"routing rules of {team['name']}", denied):
            team["routing_rules"] = client.get(f"{_path('/v2/teams', team)}/routing-rules")["data"]
    schedules = _opsgenie_list(client, "/v2/schedules", {"expand": "rotation"})
    days = (CHECKED_PERIOD + 2 * _MARGIN).days
    period = {"date": f"{now - _MARGIN:%Y-%m-%dT%H:%M:%SZ}", "interval": days, "intervalUnit": "days"}
    for schedule in schedules:
        if schedule.get("enabled", True):
            path = _path("/v2/schedules", schedule)
            schedule["timeline"] = client.get(f"{path}/timeline", period)["data"]
            schedule["overrides"] = _opsgenie_list(client, f"{path}/overrides", {})
    escalations = _opsgenie_list(client, "/v2/escalations", {})
    heartbeats = []
    with _recording_denial("heartbeats", denied):
        heartbeats = client.get("/v2/heartbeats")["data"]["heartbeats"]
    data = {"users": users, "teams": teams, "schedules": schedules, "escalations": escalations, "denied": denied}
    return data | {"integrations": _fetch_opsgenie_integrations(client, denied), "heartbeats": heartbeats}


def _fetch_opsgenie_personal_rules(client: ServiceClient, user: Document) -> list[Document]:
    """Return a user's enabled rules for new alerts. The list has neither their steps nor their conditions."""
    path = f"{_path('/v2/users', user)}/notification-rules"
    rules = [rule for rule in client.get(path)["data"] if rule.get("actionType") == "create-alert"]
    return [client.get(_path(path, rule))["data"] for rule in rules if rule.get("enabled", True)]


def _fetch_opsgenie_integrations(client: ServiceClient, denied: list[str]) -> list[Document]:
    integrations = []
    with _recording_denial("integrations", denied):
        integrations = _opsgenie_list(client, "/v2/integrations", {})
    for integration in integrations:
        try:
            integration.update(client.get(_path("/v2/integrations", integration))["data"])
        except SiteError:
            # The list entry has the integration's name and team, which are enough to route its alerts.
            denied.append(f"settings of the integration {integration['name']}")
    return integrations


@contextmanager
def _recording_denial(subject: str, denied: list[str]) -> Iterator[None]:
    """Go on without a part of the account that the plan or the key does not allow, and add it to ``denied``."""
    try:
        yield
    except AccessDeniedError:
        denied.append(subject)


def _opsgenie_list(client: ServiceClient, path: str, query: Mapping[str, object]) -> list[Document]:
    page = client.get(path, query)
    items: list[Document] = list(page["data"])
    while page["data"] and (page.get("paging") or {}).get("next"):
        page = client.get(path, {**query, "offset": len(items)})
        items += page["data"]
    return items


def _fetch_pagerduty(client: ServiceClient, now: datetime) -> Document:
    users = _pagerduty_list(client, "/users", {"include[]": "contact_methods"})
    period = {"since": (now - _MARGIN).isoformat(), "until": (now + CHECKED_PERIOD + _MARGIN).isoformat()}
    schedules = []
    for listed_schedule in _pagerduty_list(client, "/schedules", {}):
        path = _path("/schedules", listed_schedule)
        # PagerDuty converts a schedule's working hours to the requested time zone, so request the schedule's own.
        schedule = client.get(path, period | {"time_zone": listed_schedule["time_zone"]})["schedule"]
        overrides = client.get(f"{path}/overrides", period | {"until": (now + _OVERRIDE_PERIOD).isoformat()})
        schedules.append(schedule | {"overrides": overrides["overrides"]})
    try:
        policies = _pagerduty_list(
            client, "/escalation_policies", {"include[]": "escalation_rule_assignment_strategies"}
        )
    except AccessDeniedError:
        # Only plans with round robin may ask for the strategies.
        policies = _pagerduty_list(client, "/escalation_policies", {})
    shift_based = _fetch_shift_based_schedules(client, period)
    return {"users": users, "schedules": schedules, "shift_based": shift_based, "escalation_policies": policies}


def _fetch_shift_based_schedules(client: ServiceClient, period: Mapping[str, object]) -> list[Document]:
    """Return PagerDuty's newer kind of schedules, which /schedules does not list."""
    try:
        references = _pagerduty_list(client, "/v3/schedules", {})
    except AccessDeniedError:
        client.report("PagerDuty denies access to shift-based schedules. If you have any, they are left out.")
        return []
    query = {**period, "include[]": "final_schedule"}
    return [client.get(_path("/v3/schedules", reference), query)["schedule"] for reference in references]


def _pagerduty_list(client: ServiceClient, path: str, query: Mapping[str, object]) -> list[Document]:
    name = path.rpartition("/")[2]
    items: list[Document] = []
    while True:
        page = client.get(path, {**query, "limit": _PAGE_SIZE, "offset": len(items)})
        items += page[name]
        if not page[name] or not page.get("more"):
            return items


def _fetch_grafana_oncall(client: ServiceClient, now: datetime) -> Document:
    names = (
        "users",
        "teams",
        "schedules",
        "on_call_shifts",
        "escalation_chains",
        "escalation_policies",
        "integrations",
        "routes",
    )
    data = {name: _grafana_list(client, f"/api/v1/{name}/", {}) for name in names}
    period = {"start_date": (now - _MARGIN).date(), "end_date": (now + CHECKED_PERIOD + _MARGIN).date()}
    for schedule in data["schedules"]:
        schedule["final_shifts"] = _grafana_list(client, f"{_path('/api/v1/schedules', schedule)}/final_shifts", period)
    return data


def _grafana_list(client: ServiceClient, path: str, query: Mapping[str, object]) -> list[Document]:
    items: list[Document] = []
    number = 1
    while True:
        page = client.get(path, {**query, "page": number})
        items += page["results"]
        if not page["results"] or not page.get("next"):
            return items
        number += 1


SERVICES = {
    "opsgenie": OnCallService(
        default_url="https://api.opsgenie.com",
        auth_prefix="GenieKey ",
        fetch=_fetch_opsgenie,
        read=opsgenie.read,
        harmless=opsgenie.HARMLESS,
    ),
    "pagerduty": OnCallService(
        default_url="https://api.pagerduty.com",
        auth_prefix="Token token=",
        accept="application/vnd.pagerduty+json;version=2",
        fetch=_fetch_pagerduty,
        read=pagerduty.read,
        harmless=pagerduty.HARMLESS,
    ),
    "grafana-oncall": OnCallService(
        default_url="",
        auth_prefix="",
        fetch=_fetch_grafana_oncall,
        read=grafana_oncall.read,
        harmless=grafana_oncall.HARMLESS,
    ),
}
