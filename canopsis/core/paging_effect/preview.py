"""Which changes have a preview of their effect on paging, and how a previewed request ends."""

from canopsis.core.alarms import delay_rule
from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.event_filter import rule as filter_rule
from canopsis.core.notifications import rule as notification_rule
from canopsis.core.notifications.recipients import directory
from canopsis.core.rules import table
from canopsis.errors import CanopsisError

PAGING_KINDS = frozenset(
    kind.name for kind in (*directory.KINDS, notification_rule.KIND, filter_rule.KIND, table.KIND, delay_rule.KIND)
)
"""The kinds of item that decide who is paged for a single alert."""


class PreviewInterrupt(CanopsisError):  # noqa: N818 - like KeyboardInterrupt, it reports no failure
    """Raised in place of the first write of a previewed request. ``draft`` has what it would have written."""

    def __init__(self, draft: ConfigDraft) -> None:
        super().__init__("the request is only previewed")
        self.draft = draft
