"""Reads the local broker's metrics. That takes milliseconds, whereas ``rabbitmqctl`` has to start an Erlang runtime."""

import re
from collections import Counter

from canopsis.errors import HttpError
from canopsis.ops.prefix import Prefix
from canopsis.outbound.http_client import Client

_TIMEOUT = 2.0
_PORT = re.compile(r"^prometheus\.tcp\.port = (\d+)$", re.MULTILINE)
_MESSAGE_COUNT = re.compile(
    rb"^rabbitmq_detailed_queue_(messages|messages_ready|messages_unacked)\{.*\} (\d+)$", re.MULTILINE
)


def may_have_stuck_messages(prefix: Prefix) -> bool:
    """Return False if each message in the queues that this node leads is known to be ready or unacknowledged."""
    try:
        port = _PORT.search(prefix.etc("rabbitmq/rabbitmq.conf").read_text(errors="replace"))
        if port is None:
            return True
        url = f"http://127.0.0.1:{port[1]}/metrics/detailed?family=queue_coarse_metrics"
        metrics = Client(_TIMEOUT).request("GET", url).content
    except OSError, HttpError:
        return True
    counts = Counter[bytes]()
    for name, count in _MESSAGE_COUNT.findall(metrics):
        counts[name] += int(count)
    return b"messages" not in counts or counts[b"messages"] != counts[b"messages_ready"] + counts[b"messages_unacked"]
