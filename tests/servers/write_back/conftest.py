import time

import msgspec
import pytest

from canopsis.core.notifications.messages.message import Message
from canopsis.notifiers.notifier import notifier_of
from canopsis.store import notifications
from tests.servers.store.clockwork import Clockwork


class Site(Clockwork):
    """The engines with one write-back rule. Their clock follows the real one, which the tools use."""

    more_beats = ("write_back",)

    def write_back_to(self, tool, connector="icinga", **settings):
        self.now = time.time() - 1
        self.notifier = notifier_of(f"write-back-{tool}")
        self.settings = settings
        rule = {"pattern": {"connector": connector}, "notifier": self.notifier.kind, "settings": settings}
        self.save("notification-rule", "back", **rule)

    def send(self, *raws):
        self.now = max(self.now, time.time())
        super().send(*raws)

    def take(self):
        """Remove the messages from the outbox, and return them."""
        rows = list(self.db[notifications.COLLECTION].find(sort=[("order", 1)]))
        self.db[notifications.COLLECTION].delete_many({})
        return [
            Message(x["_id"], x["rule"], (*x["happened"],), "", None, msgspec.json.decode(x["alert"])) for x in rows
        ]

    def deliver(self, message=None, **settings):
        [message] = [message] if message else self.take()
        return self.notifier.deliver(message, self.notifier.read(self.settings | settings))


@pytest.fixture
def site(store):
    return Site(store)
