"""What one decision knows while it finds the updates about an alarm."""

from collections.abc import Mapping, Sequence

from canopsis.core.notifications.paging.escalation import Escalation
from canopsis.core.notifications.paging.group import Group, Member
from canopsis.core.notifications.paging.outcomes import Outcome
from canopsis.core.notifications.paging.outgoing import OutgoingMessage
from canopsis.core.notifications.paging.problems import Problem


class Updater:
    """The state of the search for one alarm's updates.

    Attributes:
        problems, escalations: Those of the alarm and of its followers.
        pages: The pages about it that this decision sends, which show the present state by themselves.
        paged: The destinations of those pages.
        sent: The destination and the event id of each update so far.
        withdrawn: The ids of the queued messages that an update replaces.
        is_unfinished: Whether a resolution is still to come.
    """

    def __init__(
        self,
        member: Member,
        escalations: Sequence[Escalation],
        outcomes: Mapping[Problem, Outcome],
        pages: Sequence[OutgoingMessage],
        group: Group,
    ) -> None:
        self.member, self.escalations, self.outcomes, self.group = member, escalations, outcomes, group
        self.problems = [escalation.problem for escalation in escalations]
        self.history, self.directory = member.history, group.directory
        self.similar_keys = {phase.similar for phase in member.history.phases if phase.similar}
        self.pages = [page.entry for page in pages if page.entry.history == member.history.id]
        self.paged = {entry.destination for entry in self.pages}
        self.sent = {(entry.destination, entry.event_id) for entry in group.log.entries_about(member.history.id)}
        self.withdrawn: set[str] = set()
        self.is_unfinished = False
