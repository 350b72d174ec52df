"""Informs the teams of the followers that a rule leaves to the team of their cause."""

from collections.abc import Iterator

from canopsis.core.notifications.happenings import INFORMED
from canopsis.core.notifications.messages.context import MessageContext
from canopsis.core.notifications.paging.ladders import list_quiet_channels
from canopsis.core.notifications.paging.outcomes import LEFT_TO_CAUSE
from canopsis.core.notifications.paging.outgoing import OutgoingMessage, RelatedAlarm
from canopsis.core.notifications.paging.updates.sending import build_entry
from canopsis.core.notifications.paging.updates.subscribers import find_teams_of_followers
from canopsis.core.notifications.paging.updates.updater import Updater
from canopsis.core.notifications.recipients.directory import is_ladder


def inform_teams_of_followers(updater: Updater) -> Iterator[OutgoingMessage]:
    """Inform the teams of a cause's followers once, by mail or chat, if a rule does not page them."""
    spared = [
        problem
        for problem in updater.problems
        if updater.outcomes[problem] == LEFT_TO_CAUSE
        if problem.cause is updater.member and problem.member.phase.informs_team
    ]
    if not spared or not updater.member.state:
        return
    for name, (destination, problems) in find_teams_of_followers(updater, spared).items():
        if name in updater.paged or updater.group.log.find_thread(updater.history.id, name):
            continue
        followers = dict.fromkeys(problem.member for problem in problems)
        count = sum(len(follower.alarms) for follower in followers)
        entry = build_entry(updater, destination, problems[0].rule_id, "update")
        entry.happened, entry.occasion = (INFORMED,), "informed"
        context = MessageContext(occasion="informed", contact=destination.contact, new_followers=count)
        related = [RelatedAlarm(follower.alarms, follower.state) for follower in followers]
        message = OutgoingMessage(entry, context, related=related)
        if is_ladder(name):
            yield from message.copy_to(list_quiet_channels(destination.contact, updater.group)[:1])
        elif updater.directory.is_quiet(name):
            yield message
