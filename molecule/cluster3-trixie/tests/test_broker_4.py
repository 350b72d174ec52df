"""RabbitMQ 4 cannot mirror classic queues, so no policy requests it and preflight rejects the setting."""

from __future__ import annotations

import re
from typing import Any

import plays
import site_hosts as site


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
