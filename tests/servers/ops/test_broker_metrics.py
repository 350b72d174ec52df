"""The check for stuck messages, against the metrics of a real broker."""

from contextlib import closing
from dataclasses import dataclass, field

import pytest
from amqp import Message

from canopsis.ops.broker_metrics import may_have_stuck_messages
from canopsis.ops.prefix import Prefix
from canopsis.transport.connection import connect
from tests.support.servers import HOST, RabbitMQ, eventually, free_port

pytestmark = pytest.mark.long


@dataclass
class BrokerWithMetrics(RabbitMQ):
    metrics_port: int = field(default_factory=free_port)

    def environment(self) -> dict[str, str]:
        variables = super().environment()
        (self.folder / "enabled_plugins").write_text("[rabbitmq_prometheus].\n")
        with (self.folder / "rabbitmq.conf").open("a") as conf:
            conf.write(f"prometheus.tcp.ip = {HOST}\nprometheus.tcp.port = {self.metrics_port}\n")
        return variables


@pytest.fixture
def broker(tmp_path):
    with BrokerWithMetrics(tmp_path / "etc" / "rabbitmq").running() as server:
        yield server


def test_only_a_message_that_cannot_be_dead_lettered_needs_rabbitmqctl(broker, tmp_path):
    prefix = Prefix(tmp_path)
    arguments = {"x-queue-type": "quorum", "x-overflow": "reject-publish", "x-dead-letter-strategy": "at-least-once"}
    with closing(connect(broker.settings(), "test")) as connection:
        channel = connection.channel()
        channel.queue_declare(
            "q", durable=True, auto_delete=False, arguments=arguments | {"x-dead-letter-exchange": "absent"}
        )
        channel.basic_publish(Message(b"event"), routing_key="q")
        eventually(lambda: not may_have_stuck_messages(prefix))
        channel.basic_reject(channel.basic_get("q").delivery_tag, requeue=False)
        eventually(lambda: may_have_stuck_messages(prefix))
