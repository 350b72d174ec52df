"""Delivers shift reminders and handover announcements.

They have one queue for each kind of notifier, apart from the receivers' queues. So a thousand reminders by mail use one
thread and none of a receiver's rate limit, and never become part of a digest.
"""

from collections.abc import Callable
from dataclasses import replace

from canopsis.core.notifications.messages.message import Message
from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.notifications.shift_notices import QUIET_NOTIFIERS, SMS
from canopsis.core.push import push_contact_id
from canopsis.engines.notification_sender.links import LinkBuilder
from canopsis.errors import DeliveryError, InputError
from canopsis.notifiers import mail
from canopsis.notifiers.notifier import Lookup, Notifier, Receipt, Settings, TicketReceipt, notifier_of
from canopsis.store.notifications import ClaimedNotification
from canopsis.store.notifications.shift_notices import SHIFT


def build_relay(
    find_receiver: Callable[[str], Receiver | None], find_push: Callable[[str], Notifier], lookup: Lookup
) -> Notifier:
    """Return a notifier that passes each notice to the receiver that the notice names."""

    def deliver(message: Message, _settings: Settings) -> Receipt | TicketReceipt:
        name = message.alert["receiver"]
        if contact_id := push_contact_id(name):
            return find_push(contact_id).deliver(message, Settings())
        receiver = find_receiver(name)
        if receiver is None or receiver.notifier not in (*QUIET_NOTIFIERS, SMS):
            raise DeliveryError(f"the receiver {name} was deleted, or no longer takes shift notices", again=False)
        notifier = notifier_of(receiver.notifier)
        try:
            settings = notifier.read(receiver.settings).completed(lookup)
        except InputError as error:
            raise DeliveryError(str(error), again=False) from None
        if notifier is mail.NOTIFIER:
            # A mail with its own body has no button for the link.
            message = replace(message, body=f"{message.body}\n\n{message.link}".strip())
        elif receiver.notifier == SMS:
            # An SMS has no subject line.
            message = replace(message, body=f"{message.subject}. {message.body}")
        return notifier.deliver(message, settings)

    return Notifier(SHIFT, "Shift notices.", Settings, deliver)


def message_of(claimed: ClaimedNotification, links: LinkBuilder) -> Message:
    return Message(
        id=claimed.id,
        rule=claimed.rule,
        happened=(SHIFT,),
        subject=claimed.subject,
        body=claimed.alert["text"],
        alert=claimed.alert,
        reached=claimed.reached,
        link=links.console_link(screen="on-call"),
    )
