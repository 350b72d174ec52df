"""Which changes have a preview of their effect on paging, and how a previewed request ends."""

from canopsis.core.alarms import delay_rule
from canopsis.core.business_services import business_service
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.entities import silence_rule
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.mappers import rule as mapper_rule
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.recipients import directory
from canopsis.core.rules import table
from canopsis.errors import CanopsisError

_RULE_KINDS = (notification_rule.KIND, filter_rule.KIND, delay_rule.KIND, mapper_rule.KIND, silence_rule.KIND)

PAGING_KINDS = frozenset(kind.name for kind in (*directory.KINDS, *_RULE_KINDS, table.KIND, business_service.KIND))
"""The kinds of item that decide whether a single alert is raised, and who is paged for it."""


class PreviewInterrupt(CanopsisError):  # noqa: N818 - like KeyboardInterrupt, it reports no failure
    """Raised in place of the first write of a previewed request. ``draft`` has what it would have written."""

    def __init__(self, draft: ConfigDraft) -> None:
        super().__init__("the request is only previewed")
        self.draft = draft
