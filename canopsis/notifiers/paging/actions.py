"""What a message asks of a paging service."""

from __future__ import annotations

from collections.abc import Callable
from typing import Literal

from canopsis.core.alarms.status import WEIGHTS
from canopsis.core.rules.notification import Message
from canopsis.notifiers.notifier import Receipt

Action = Literal["open", "acknowledge", "close"]

_ACK = "ack"


def state_of(message: Message) -> int:
    """Return the state that decides how urgent the alert is: for a cause, the worst of its group; 0 for a test."""
    states: tuple[int, int] = message.alert["state"], (message.alert.get("followers") or {}).get("state", 0)
    return 0 if message.is_test else max(states, key=WEIGHTS.__getitem__)


def page(message: Message, act: Callable[[Action], Receipt]) -> Receipt:
    """Do what ``message`` asks for; each action can be repeated. Raises DeliveryError."""
    receipts = [f"{action}: {act(action)}" for action in _actions(message)]
    return "; ".join(receipts) or "nothing to page: the alarm is OK, and its end closes the alert"


def _actions(message: Message) -> list[Action]:
    if message.is_end:
        return ["close"]
    if message.is_test:
        return ["open", "close"]
    acknowledges = _ACK in message.happened and bool(message.alert.get("ack"))
    # Opening what is open changes nothing; but good news must not open what somebody has closed there.
    opens = state_of(message) > 0 and not (acknowledges and message.happened == (_ACK,))
    wanted: dict[Action, bool] = {"open": opens, "acknowledge": acknowledges}
    return [action for action, is_wanted in wanted.items() if is_wanted]
