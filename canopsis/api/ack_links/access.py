"""Validates an acknowledgement link, and finds its recipient and the alarms that they may act on."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from http import HTTPStatus

import msgspec

from canopsis.api.ack_links.targets import find_link_targets
from canopsis.api.auth import Identity
from canopsis.api.grouping import members
from canopsis.api.http.call import Call
from canopsis.api.rules.crud import stored_rule
from canopsis.base.translations import Texts
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.entities.scope import Scope
from canopsis.core.lifecycle.alert import snapshot_alert
from canopsis.core.notifications import rule
from canopsis.core.notifications.messages.ack_links import AckLink, parse_link_id, verify_token
from canopsis.core.notifications.messages.digest_summary import hash_problem
from canopsis.core.notifications.paging.action_scope import Target, keep_covered_alerts
from canopsis.core.notifications.recipients import receiver
from canopsis.core.on_call import contact, team
from canopsis.core.on_call.addresses import account_contact_id
from canopsis.core.subject import entity_label
from canopsis.errors import CanopsisError, RequestError
from canopsis.store import alarms, display_names, user_contacts
from canopsis.store.access import users
from canopsis.store.access.users import User
from canopsis.store.notifications import ack_links
from canopsis.store.recurrence import find_current_alarm

RIGHT = "alarms:act"


class LinkError(CanopsisError):
    """An acknowledgement link cannot be used. ``reason`` is the key of the error text; ``values`` fill it in."""

    def __init__(self, status: HTTPStatus, reason: str, **values: str) -> None:
        super().__init__(reason)
        self.status = status
        self.reason = reason
        self.values = values

    def explain(self, texts: Texts) -> str:
        """Return the error message for the user, in the language of ``texts``."""
        return texts[self.reason].format(**self.values)


@dataclass(frozen=True, slots=True)
class Grant:
    """The permissions that a valid acknowledgement link currently grants.

    Attributes:
        link: The link, with the id of the alarm that it acts on now.
        user: The user that the link was sent to, if the recipient has an account.
        alarms: The open alarms that the message's escalations cover, within the user's scope. Never empty. One that
            is covered in part has only those alerts, and their state and text.
        targets: How each of them is covered, by its id.
        names: The names of the recipient, and of whoever acknowledged or snoozed the first alarm, by their ids.
        team_name: The name of the first alarm's team.
        parts: For a digest, a grant for each alarm that is still as it was listed. ``alarms`` then has those alarms.
        changed_count: How many active alarms of a digest are left out because they have changed.
    """

    link: AckLink
    user: User | None
    alarms: list[Alarm]
    targets: dict[str, Target] = field(default_factory=dict)
    names: dict[str, str] = field(default_factory=dict)
    team_name: str = ""
    parts: tuple[Grant, ...] = ()
    changed_count: int = 0

    @property
    def related_names(self) -> list[str]:
        return [entity_label(alarm.entity_id) for alarm in self.alarms[1:]]

    def get_name(self, author: str) -> str:
        return self.names.get(author, author)

    def author(self, typed_name: str = "") -> str:
        """Return the author to record for an action: the link's user, or else the recipient of the link.

        A name typed on the page is unverified, so it is recorded as "NAME (via RECIPIENT)".
        """
        if self.user is not None:
            return self.user.name
        recipient = recipient_of(self.link)
        return f"{typed_name} (via {recipient})" if typed_name else recipient


def recipient_of(link: AckLink) -> str:
    """Return the contact that a link was sent to, or else its destination."""
    return link.contact or link.destination


def load_link(call: Call, token: str) -> AckLink:
    """Return the link that a token was issued for. Raises LinkError, StoreError."""
    link_id = parse_link_id(token)
    link = call.ask(ack_links.get, link_id) if link_id else None
    key = call.ask(ack_links.get_key) if link else None
    if link is None or key is None or not verify_token(token, link, key):
        raise LinkError(HTTPStatus.NOT_FOUND, "invalid")
    return link


def authorize(call: Call, link: AckLink) -> Grant:
    """Check that an acknowledgement link is still usable, and return what it grants. Raises LinkError, StoreError."""
    if link.used is not None:
        [author] = call.ask(display_names.find_person_names, [link.used.author]).values()
        raise LinkError(HTTPStatus.GONE, f"used_to_{link.used.action}", author=author)
    if call.now >= link.expires:
        raise LinkError(HTTPStatus.GONE, "expired")
    _check_recipient_exists(call, link)
    return authorize_user(call, link, _find_user(call, link))


def authorize_user(call: Call, link: AckLink, user: User | None) -> Grant:
    """Return those of a link's alarms that a user may act on. Raises LinkError, StoreError."""
    scope = None if user is None else _scope_of(call, user)
    if link.listed:
        return _authorize_digest(call, link, user=user, scope=scope)

    alarm = call.ask(find_current_alarm, link.alarm_id)
    if alarm is None:
        raise LinkError(HTTPStatus.CONFLICT, "resolved")
    # A message about similar alerts still covers the others when its own alarm is resolved.
    targets = find_link_targets(call, link, [alarm]).get(alarm.id)
    if not targets:
        raise LinkError(HTTPStatus.CONFLICT, "alerts_ended" if alarm.open else "resolved")
    group = _load_targets(call, targets, scope)
    if not group:
        raise LinkError(HTTPStatus.FORBIDDEN, "not_allowed", name=user.name if user else "")
    first = group[0]
    marks = [first.ack, first.snooze, *(mark for alert in first.alerts for mark in alert.marks)]
    people = [user.name if user else recipient_of(link), *{mark.author for mark in marks if mark}]
    return Grant(
        link=msgspec.structs.replace(link, alarm_id=alarm.id),
        user=user,
        alarms=group,
        targets={target.alarm_id: target for target in targets},
        names=call.ask(display_names.find_person_names, people),
        team_name=call.ask(display_names.find_item_name, team.KIND.name, first.team) if first.team else "",
    )


def _load_targets(call: Call, targets: Sequence[Target], scope: Scope | None) -> list[Alarm]:
    """Return the open alarms of these targets that are in a scope, in the same order."""
    targets = targets[: members.MAX_ALARMS_PER_ACTION]
    # A link's page shows the text of the first alarm, and only the names of the others.
    stored = {alarm.id: alarm for alarm in call.ask(alarms.summaries_by_ids, [target.alarm_id for target in targets])}
    allowed = [
        target
        for target in targets
        if (alarm := stored.get(target.alarm_id)) and alarm.open and (scope is None or scope.holds(alarm.entity_id))
    ]
    shown = [target.alarm_id for target in allowed if target is allowed[0] or target.alert_ids is not None]
    stored |= {alarm.id: alarm for alarm in call.ask(alarms.by_ids, shown)}
    return [keep_covered_alerts(stored[target.alarm_id], target) for target in allowed]


def _authorize_digest(call: Call, link: AckLink, *, user: User | None, scope: Scope | None) -> Grant:
    """Grant the alarms of a digest that have not changed, so that its link mutes nothing that it did not report."""
    listed_ids = {listed.alarm_id for listed in link.listed}
    current = {alarm.id: alarm for alarm in call.ask(alarms.by_ids, sorted(listed_ids)) if alarm.open}
    unchanged, changed_count, room = [], 0, members.MAX_ALARMS_PER_ACTION
    for listed in link.listed:
        alarm = current.get(listed.alarm_id)
        if alarm is None:
            continue
        followers = call.ask(alarms.followers, [alarm.id], None, max(room, 1)) if alarm.followers else []
        has_new_failure = any(follower.state and follower.updated > listed.seen_at for follower in followers)
        is_paged_again = alarm.paged_at > listed.seen_at
        if not (has_new_failure or is_paged_again) and hash_problem(snapshot_alert(alarm)) == listed.problem_hash:
            room -= len(followers)
            unchanged.append(alarm)
        elif scope is None or scope.holds(alarm.entity_id):
            changed_count += any(member.state for member in (alarm, *followers))

    targets_by_alarm = find_link_targets(call, link, unchanged)
    parts, taken_ids = [], set[str]()
    for alarm in unchanged:
        # An alarm that the digest lists is judged on its own line, and none is acted on twice.
        targets = [
            target
            for target in targets_by_alarm.get(alarm.id, ())
            if target.alarm_id == alarm.id or not (target.alarm_id in listed_ids or target.alarm_id in taken_ids)
        ]
        if group := _load_targets(call, targets, scope):
            taken_ids.update(member.id for member in group)
            own_link = msgspec.structs.replace(link, alarm_id=alarm.id)
            parts.append(Grant(own_link, user, group, {target.alarm_id: target for target in targets}))
    if not parts:
        raise LinkError(HTTPStatus.CONFLICT, "digest_outdated")
    return Grant(
        link=link,
        user=user,
        alarms=[part.alarms[0] for part in parts],
        names=call.ask(display_names.find_person_names, [user.name if user else recipient_of(link)]),
        parts=tuple(parts),
        changed_count=changed_count,
    )


def _check_recipient_exists(call: Call, link: AckLink) -> None:
    needed = [(contact.KIND.name, link.contact)] if link.contact else []
    if link.destination.startswith("rule:"):
        needed.append((rule.KIND.name, link.destination.removeprefix("rule:")))
    elif "@" not in link.destination and not account_contact_id(link.destination):
        needed.append((receiver.KIND.name, receiver.split_destination(link.destination)[0]))
    for kind, name in needed:
        if stored_rule(call, kind, name) is None:
            raise LinkError(HTTPStatus.FORBIDDEN, "recipient_deleted", name=name)


def _find_user(call: Call, link: AckLink) -> User | None:
    """Return the user account of a link's recipient, or None.

    The account is found through the link's contact, or else by mail address if exactly one user has that address.
    Raises LinkError if the contact's user has been deleted.
    """
    for person in call.ask(user_contacts.read_contacts, {"id": link.contact}) if link.contact else ():
        user = call.ask(users.get, person.user_name)
        if user is not None and not user.is_tool:
            return user
        if person.user:
            raise LinkError(HTTPStatus.FORBIDDEN, "recipient_deleted", name=person.user)
    if "@" not in link.destination:
        return None
    owners = [user for user in call.ask(users.list_people) if user.mail.casefold() == link.destination.casefold()]
    return owners[0] if len(owners) == 1 else None


def _scope_of(call: Call, user: User) -> Scope | None:
    """Return the entities that a user may act on (None for all), exactly as if they had logged in."""
    if not user.enabled:
        raise LinkError(HTTPStatus.FORBIDDEN, "user_disabled", name=user.name)
    try:
        return call.site.roles.scope(Identity(user.name, tuple(user.roles), "session"), RIGHT)
    except RequestError:
        raise LinkError(HTTPStatus.FORBIDDEN, "not_allowed", name=user.name) from None
