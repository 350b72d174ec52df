"""The configuration as it is and as it would be after a change, each with the times at which it reaches nobody."""

from collections.abc import Sequence
from dataclasses import replace

from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.dry_run.stored_configuration import WINDOW, Recipients, StoredConfiguration
from canopsis.core.notifications.readiness import ReadinessCheck, ReadinessFinding
from canopsis.core.notifications.recipients import receiver
from canopsis.core.notifications.rule import ActiveRule
from canopsis.core.on_call import absences


class ConfigVersion:
    """The configuration before or after a change."""

    def __init__(self, configuration: SiteConfiguration, recipients: Recipients, now: float) -> None:
        self.configuration = configuration
        self.directory = configuration.directory
        self.readiness = ReadinessCheck(
            directory=self.directory,
            receivers=recipients[receiver.KIND.name],
            # A channel that does not work today must not hide a gap that the change adds.
            broken=(),
            has_mail_server=True,
            absences=list(recipients[absences.KIND.name].values()),
        )
        self.rules = {rule.id: rule for rule in configuration.rules.rules}
        self._now = now
        self._gaps: dict[object, list[ReadinessFinding]] = {}

    def list_gaps(
        self, rule: ActiveRule, owners: Sequence[str], *, first_step_only: bool = False
    ) -> list[ReadinessFinding]:
        """Return the coming times at which a rule reaches nobody for an alarm with this team and owner."""
        key = rule.id, tuple(owners), first_step_only
        if key not in self._gaps:
            addresses = rule.rule.to if first_step_only else ()
            self._gaps[key] = self.readiness.list_gaps(rule, owners, self._now, addresses=addresses)
        return self._gaps[key]


class VersionPair:
    """Both versions of the configuration, for the span of ``stored``.

    Attributes:
        changed: The kind and the id of each item that differs.
        has_new_recipients: Whether an address can lead to somebody else than before.
    """

    def __init__(self, stored: StoredConfiguration, draft: ConfigDraft) -> None:
        # A window that ends is planned work, and would only hide what the change does afterwards.
        ending = {key: None for key, item in draft.items.items() if key[0] == WINDOW and item and item.get("stop")}
        self.draft = replace(draft, items={**draft.items, **ending})
        endless = [(item, period) for item, period in stored.windows if not item.get("stop")]
        edited = [(item, period) for item, period in endless if (WINDOW, item["id"]) in draft.items]
        self.stored = replace(stored, windows=edited)
        self.now = stored.span.start
        self.changed = draft.items.keys()

        self.before = ConfigVersion(self.stored.unchanged, self.stored.get_recipients(ConfigDraft()), self.now)
        self.after = ConfigVersion(self.stored.with_draft(self.draft), self.stored.get_recipients(draft), self.now)
        self.has_new_recipients = self.after.directory is not self.before.directory
