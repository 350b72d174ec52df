"""RabbitMQ 4 cannot mirror classic queues, and has the metrics that show a lagging replica of a quorum queue."""

from __future__ import annotations

import re
from typing import Any

import plays
import site_hosts as site

LAGGING = "is behind the other brokers"


def test_rabbitmq_4_has_no_mirroring_policy(host: Any) -> None:
    definitions = site.fingerprint(host)["definitions"]
    assert definitions["queues"], "nothing was seen"
    assert "ha-" not in str(definitions["policies"])


def test_mirrored_queues_are_rejected_before_any_host_changes(hosts: dict[str, Any]) -> None:
    before = {name: site.fingerprint(host) for name, host in hosts.items()}
    refusal = plays.refuse("site.yml", "-e", "rabbitmq_ha_mode=classic")
    assert "Nothing was changed." in refusal and "rabbitmq_ha_mode" in refusal, refusal
    assert re.search(r"changed=[1-9]", refusal) is None
    assert [site.difference(before[name], site.fingerprint(host)) for name, host in hosts.items()] == [[], [], []]


def test_the_doctor_warns_until_a_replica_has_caught_up(hosts):
    host = hosts["site3"]
    replicas = "[Name || Q <- rabbit_amqqueue:list(), {Name, Leader} <- [amqqueue:get_pid(Q)], Leader /= node()]"
    site.as_user(host, f"{site.PREFIX}/bin/rabbitmqctl eval '[sys:suspend(Replica) || Replica <- {replicas}].'")
    try:
        site.send(hosts["site1"], 50, "lagging")
        assert LAGGING in " ".join(plays.play("playbooks/doctor.yml").stdout.split())
    finally:
        site.as_user(host, f"{site.PREFIX}/bin/rabbitmqctl eval '[sys:resume(Replica) || Replica <- {replicas}].'")
    site.eventually(lambda: LAGGING in site.as_user(host, f"{site.PREFIX}/bin/canopsis doctor"), wanted=False)
