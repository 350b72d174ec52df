"""Publishes the acknowledgement or snooze that a recipient requested through a link in a notification."""

import logging
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from http import HTTPStatus
from typing import Any, Literal

from flask import request

from canopsis.api.ack_links.access import RIGHT, Grant, LinkError, authorize, authorize_user, recipient_of
from canopsis.api.ack_links.texts import ENGLISH, format_duration
from canopsis.api.alarms.actions import event_of
from canopsis.api.auth.audit_entry import entry_of
from canopsis.api.events import intake as event_intake
from canopsis.api.http.call import Call
from canopsis.base.hashing import blake2b
from canopsis.base.translations import Texts
from canopsis.core.alarms.alarm import Alarm
from canopsis.core.alarms.change import PAGED_FOR_ALL, WITH_CAUSE
from canopsis.core.event_types import ACTIONS
from canopsis.core.notifications.messages.ack_links import AckLink, LinkUse
from canopsis.core.notifications.messages.context import FROM_MESSAGE
from canopsis.core.notifications.paging.action_scope import list_pending_keys
from canopsis.errors import RequestError, StoreError, TransportError
from canopsis.store.access import audit
from canopsis.store.access.users import User
from canopsis.store.notifications import ack_links

ActionName = Literal["ack", "snooze"]

_LOG = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Choice:
    """The action that a recipient selected on the page of an acknowledgement link.

    Attributes:
        duration: The length of a snooze, in seconds.
        typed_name: The name entered by a recipient who has no account, if any.
    """

    action: ActionName = "ack"
    duration: float = 0.0
    typed_name: str = ""


def select_alarms(grant: Grant, action: ActionName) -> list[tuple[Grant, Alarm]]:
    """Return the alarms that an action would change, each with its group's grant. Raises LinkError if there is none."""
    if not grant.parts:
        return [(grant, alarm) for alarm in _select_in_group(grant, action)]
    selected = []
    for part in grant.parts:
        with suppress(LinkError):  # Somebody has taken this alarm meanwhile.
            selected += select_alarms(part, action)
    if not selected:
        raise LinkError(HTTPStatus.CONFLICT, "digest_outdated")
    return selected


def _select_in_group(grant: Grant, action: ActionName) -> list[Alarm]:
    first = grant.alarms[0]
    pending = [alarm for alarm in grant.alarms if list_pending_keys(alarm, action, grant.targets[alarm.id])]
    # Related alarms that have recovered do not justify acting again on a root cause that is already handled.
    if not any(alarm is first or (alarm.state and not alarm.cancel) for alarm in pending):
        for kind, reason in (("ack", "already_acknowledged"), ("snooze", "already_snoozed")):
            marks = (getattr(first, kind), *(alert.find_mark(kind) for alert in first.alerts))
            if mark := next(filter(None, marks), None):
                raise LinkError(HTTPStatus.CONFLICT, reason, author=grant.get_name(mark.author))
        raise LinkError(HTTPStatus.CONFLICT, "alerts_ended")
    # The acknowledgement of a cause covers only the followers that it had at that time, so it is renewed.
    has_followers = any(_is_with_cause(grant, alarm) for alarm in pending)
    renews_cause = action == "ack" and has_followers and pending[0] is not first
    return [first, *pending] if renews_cause else pending


def _is_with_cause(grant: Grant, alarm: Alarm) -> bool:
    """A user whose scope lacks the cause acts on each follower by itself."""
    return grant.targets[alarm.id].with_cause and grant.alarms[0].id == grant.link.alarm_id


def perform(call: Call, link: AckLink, choice: Choice, *, user: User | None = None) -> Grant:
    """Queue the action and mark the link as used. Every attempt is audited. Raises LinkError, StoreError.

    ``user`` acts in place of the link's recipient. The caller must have authenticated them.
    """
    details = {"action": choice.action, "alarm_id": link.alarm_id, FROM_MESSAGE: link.destination}
    entry = entry_of(
        request,
        call.site.settings.trusted_proxies,
        id=call.backend.new_id(),
        at=datetime.fromtimestamp(call.now, UTC),
        user=user.name if user else recipient_of(link),
        via=call.via or "link",
        right=RIGHT,
        after=details,
    )
    try:
        grant = authorize_user(call, link, user) if user else authorize(call, link)
        entry.user = author = grant.author(choice.typed_name)
        entry.after = details | {"alarm_id": grant.link.alarm_id}
        selected = select_alarms(grant, choice.action)
        events = [event for part, alarm in selected for event in _build_events(call, part, alarm, choice)]
        if grant.parts:
            entry.after = details | {"alarm_ids": [alarm.id for _, alarm in selected]}
    except LinkError as error:
        entry.status, entry.reason = int(error.status), error.explain(ENGLISH)
        call.ask(audit.add, entry)
        raise

    call.ask(audit.add, entry)
    try:
        event_intake.publish(events, call.backend)
    except (RequestError, TransportError) as error:
        call.ask(audit.conclude, entry.id, int(HTTPStatus.SERVICE_UNAVAILABLE), str(error), {})
        raise LinkError(HTTPStatus.SERVICE_UNAVAILABLE, "unavailable") from error

    # The link is marked as used last, so that a failure or crash cannot consume it without an action.
    try:
        call.ask(ack_links.mark_used, link.id, LinkUse(author, choice.action))
        call.ask(audit.conclude, entry.id, int(HTTPStatus.OK), "", {})
    except StoreError as error:
        _LOG.warning("the action of link %s is queued, but could not be recorded: %s", link.id, error)
    return grant


def describe_result(grant: Grant, choice: Choice, texts: Texts) -> str:
    result = texts[f"done_{choice.action}"].format(
        author=grant.get_name(grant.author(choice.typed_name)), duration=format_duration(choice.duration, texts)
    )
    return f"{result} {texts['digest_changed'].format(count=grant.changed_count)}" if grant.changed_count else result


def _build_events(call: Call, grant: Grant, alarm: Alarm, choice: Choice) -> Iterator[dict[str, Any]]:
    """Yield one event for the whole alarm, or one for each of its alerts that the link covers."""
    link = grant.link
    fields: dict[str, Any] = {"message": f"From the message to {link.destination}", FROM_MESSAGE: link.destination}
    if choice.action == "snooze":
        fields["duration"] = choice.duration
    if _is_with_cause(grant, alarm):
        fields[WITH_CAUSE] = True
    if len(alarm.alerts) > 1 and grant.targets[alarm.id].is_paged_for_all:
        fields[PAGED_FOR_ALL] = True
    # A cause that is already acknowledged has no pending keys, but its acknowledgement can be renewed.
    for alert_key in list_pending_keys(alarm, choice.action, grant.targets[alarm.id]) or [""]:
        # The id is stable, so a double tap or a retry after an unconfirmed publish counts once.
        event_id = blake2b(f"{link.id} {choice.action} {alarm.id}{alert_key}".encode(), digest_size=16).hexdigest()
        event = event_of(ACTIONS[choice.action], alarm, fields, call, event_id)
        event["author"] = grant.author(choice.typed_name)
        yield event | {"alert_fingerprint": alert_key} if alert_key else event
