"""Builds the configuration that a new site would have after applying some files, and checks it as that site would."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from canopsis.api.config_as_code.new_site import plan_on_new_site
from canopsis.core.config_as_code.items import Item
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.grouping import rule as grouping_rule
from canopsis.core.grouping.default_rules import DEFAULT_RULES
from canopsis.core.notifications.mistakes import find_mistakes
from canopsis.core.notifications.notification_settings import DEFAULT, NO_SETTINGS, NotificationSettings
from canopsis.core.notifications.notification_settings import KIND as SETTINGS
from canopsis.core.notifications.readiness import ReadinessCheck, ReadinessFinding
from canopsis.core.notifications.recipients import directory, mail_server, receiver
from canopsis.core.references.names import Items, Names
from canopsis.core.rules import table
from canopsis.core.rules.rule import document_of
from canopsis.core.rules.rule_set import build_rule_set
from canopsis.formats.config_as_code import Located
from canopsis.notifiers.notifier import notifiers


class FileSite:
    """The items of some configuration files. Their secrets are masked, and never read.

    Attributes:
        errors: Why a site would reject an item. Each names the file and the item.
        warnings: The same for the values that a site accepts, but that probably do not mean what was intended.
    """

    def __init__(self, items: Sequence[Located], now: float) -> None:
        self.errors: list[str] = []
        self.warnings: list[str] = []
        self._now = now
        located_by_key: dict[tuple[str, str], Located] = {}
        for located in items:
            if (earlier := located_by_key.setdefault((located.item.kind, located.item.id), located)) is not located:
                self.errors.append(f"{_describe(located)}: it is also in {earlier.file}. Keep one.")

        self._parsed: dict[str, dict[str, Any]] = defaultdict(dict)
        for step in plan_on_new_site([located.item for located in located_by_key.values()], now).steps:
            change = step.change
            place = _describe(located_by_key[change.kind, change.id])
            if step.parsed is None:
                self.errors.append(f"{place}: {change.reason}")
            else:
                self._parsed[change.kind][change.id] = step.parsed
                self.warnings += (f"{place}: {warning}" for warning in change.warnings)
        self.configuration = self._compile()
        self._readiness = ReadinessCheck(
            directory=self.configuration.directory,
            receivers=self._parsed[receiver.KIND.name],
            broken=(),
            has_mail_server=mail_server.DEFAULT in self._parsed[mail_server.KIND.name],
        )
        if not self.errors:
            self.warnings += find_mistakes(self.configuration.rules, self._readiness, now)

    @property
    def zone(self) -> str:
        """The time zone of the site, if it has one."""
        settings: NotificationSettings = self._parsed[SETTINGS.name].get(DEFAULT, NO_SETTINGS)
        return settings.timezone

    def find_gaps(self) -> Iterator[ReadinessFinding]:
        """Yield the first time in the coming days at which each rule reaches nobody."""
        for rule in self.configuration.rules.rules:
            yield from self._readiness.check_rule(rule, self._now)

    def _list_names(self, kind: str) -> Items:
        return {item["id"]: item for item in self._list_documents(kind)}

    def _compile(self) -> SiteConfiguration:
        if not self._parsed[grouping_rule.KIND.name]:
            self._parsed[grouping_rule.KIND.name] = {rule.id: rule for rule in DEFAULT_RULES}
        tables = table.tables_of(self._list_documents(table.KIND.name))
        known_notifiers = notifiers().things.values()
        return SiteConfiguration.build(
            lambda kind: build_rule_set(kind, self._list_documents(kind.name), tables),
            directory=directory.Directory.of(
                self._parsed,
                tracking_notifiers={notifier.kind for notifier in known_notifiers if notifier.tracks},
                repeating_notifiers={notifier.kind for notifier in known_notifiers if notifier.repeats},
            ),
            names=Names(self._list_names),
        )

    def _list_documents(self, kind: str) -> list[dict[str, Any]]:
        return list(map(document_of, self._parsed[kind].values()))


def _describe(located: Located) -> str:
    item: Item = located.item
    return f"{located.file}: {item.kind} {item.id}"
