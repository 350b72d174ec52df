from unittest.mock import Mock

import pytest

from canopsis.gateway import zabbix
from canopsis.gateway.settings import ZabbixReaderSettings


@pytest.mark.parametrize(("settings", "pauses"), [({}, [1, 12, 60, 1]), ({"interval": 20}, [20, 20, 60, 20])])
def test_a_slow_poll_lengthens_the_next_pause_up_to_a_minute(monkeypatch, settings, pauses):
    durations, clock, session = [0.1, 3, 25, 0.1], Mock(), Mock()
    clock.monotonic.return_value = 100
    session.stop.is_set = lambda: not durations

    def poll(_api, state):
        clock.monotonic.return_value += durations.pop(0)
        return [], state

    monkeypatch.setattr(zabbix, "time", clock)
    monkeypatch.setattr(zabbix, "poll", poll)
    zabbix.read("z1", ZabbixReaderSettings(url="https://zabbix1", token="t", **settings), session)
    assert [call.args[0] for call in session.stop.wait.call_args_list] == pytest.approx(pauses)
