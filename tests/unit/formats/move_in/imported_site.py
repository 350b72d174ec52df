"""Routes alerts with an imported file, through the product's converter, event filter and rule matching."""

from datetime import datetime
from zoneinfo import ZoneInfo

import msgspec

from canopsis.client.move_in.services import SERVICES, import_account
from canopsis.core.decoding.normalise import normalise
from canopsis.core.event_filter import rule as event_filter
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.rule_matching import match_alarm
from canopsis.core.on_call.rota import Rota
from canopsis.core.on_call.shifts import on_call
from canopsis.core.rules.rule import parse
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.formats.config_as_code import documents_of, items_of
from canopsis.sources.keyed_alerts.opsgenie import OpsgenieAlert, check_of
from canopsis.sources.keyed_alerts.teams import split_by_team
from tests.support.opsgenie.account import OpsgenieAccount
from tests.support.opsgenie.server import API_KEY, serve

PARIS = ZoneInfo("Europe/Paris")
NOW = datetime(2027, 3, 3, 12, tzinfo=PARIS)
"""A Wednesday."""


class ImportedSite:
    def __init__(self, text: str) -> None:
        self.comments = "\n".join(line for line in text.splitlines() if line.startswith("#"))
        self.warnings = self.comments.partition("# Other differences:")[0]
        self._items = [located.item for located in items_of("on-call.yml", documents_of("on-call.yml", [text]))]
        tables = {table_id: table["rows"] for table_id, table in self.get_items("table").items()}
        self._filters, self._rules = (
            build_rule_set(kind, list(self.get_items(kind.name).values()), tables)
            for kind in (event_filter.KIND, notification_rule.KIND)
        )
        assert self._filters.refused + self._rules.refused == ()

    def get_items(self, kind: str) -> dict[str, dict]:
        return {item.id: item.fields for item in self._items if item.kind == kind}

    def page_alert(self, alert: dict, *, tool: str = "scripts", at: datetime = NOW) -> set[str]:
        """Return the contacts who are paged first for an alert in Opsgenie's format."""
        check = check_of(msgspec.convert(alert, OpsgenieAlert), mapping=2)
        checks = split_by_team(check | {"connector": "opsgenie", "connector_name": tool, "alert_fingerprint": "key"})
        return {contact for own in checks for contact in self.page_check(own, at=at)}

    def page_check(self, check: dict, *, at: datetime = NOW) -> set[str]:
        event = normalise(check | {"event_type": "check"}, at.timestamp())
        if verdict := event_filter.apply_filters(self._filters, event, at.timestamp()):
            assert [step.failure for step in verdict.trail if step.failure] == []
            event = verdict.event
        team_ids = {team["name"]: team_id for team_id, team in self.get_items("team").items()}
        alarm = {name: getattr(event, name) for name in ("connector_name", "state", "output", "tags")}
        alarm |= {"team": team_ids.get(event.alert_team, event.alert_team), "priority": event.alert_priority}
        return self.page_alarm(alarm, at=at)

    def page_alarm(self, alarm: dict, *, at: datetime = NOW) -> set[str]:
        rules = [rule for rule in match_alarm(self._rules, alarm).rules if rule.is_active(at.timestamp())]
        return {self._resolve(address, at) for rule in rules for address in rule.rule.to}

    def _resolve(self, address: str, at: datetime) -> str:
        kind, _, name = address.partition(":")
        return on_call(parse(Rota, self.get_items("rota")[name]), at.timestamp())[0] if kind == "rota" else name


def import_opsgenie(account: OpsgenieAccount, denied: tuple[str, ...] = (), **receivers: str) -> ImportedSite:
    with serve(account, denied) as url:
        imported = import_account(
            SERVICES["opsgenie"], url=url, token=API_KEY, now=NOW, receivers=receivers, report=print
        )
    return ImportedSite(imported.format_text())
