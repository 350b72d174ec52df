"""An SMTP handler that stores the mail it receives."""

import email
import email.policy
from email.message import EmailMessage


class Inbox:
    def __init__(self):
        self.mails: list[EmailMessage] = []

    async def handle_DATA(self, _server, _session, envelope) -> str:  # noqa: N802 - the name is aiosmtpd's
        self.mails.append(email.message_from_bytes(envelope.content, policy=email.policy.default))
        return "250 OK"
