import pytest

from canopsis.sources.gateway.zabbix import ZabbixState, poll


class FakeZabbix:
    """Zabbix 7 with one trigger. ``hidden`` has the methods that return nothing, as they do without permissions."""

    version = (7, 0)

    def __init__(self):
        self.problems, self.hidden, self.state = [], (), ZabbixState()

    def add(self):
        number = str(len(self.problems) + 1)
        details = {"objectid": "3", "clock": "1", "name": "Disk", "severity": "4", "tags": [], "acknowledges": []}
        self.problems.append({"eventid": number, "r_eventid": "0"} | details)
        return self.problems[-1]

    def call(self, method, params):
        if method in self.hidden:
            return []
        if method == "problem.get":
            return [problem for problem in self.problems if problem["r_eventid"] == "0"]
        if method == "trigger.get":
            assert "selectHostGroups" in params
            return [{"triggerid": "3", "hosts": [{"host": "db1"}], "hostgroups": [{"name": "Linux"}]}]
        if method == "user.get":
            return [{"userid": "1", "username": "bob"}]
        if "eventids" in params:
            events = [*self.problems, {"eventid": "90", "clock": "600"}]
            return [event for event in events if event["eventid"] in params["eventids"]]
        return self.problems[int(params["eventid_from"]) - 1 :] if "eventid_from" in params else self.problems[-1:]

    def changes(self):
        messages, self.state = poll(self, self.state)
        return [describe(message) for message in messages]


def describe(message):
    event = message["event"]
    if "action" in message:
        return f"{message['action']} {event['eventid']} by {message['author']}"
    return f"problem {event['eventid']} in {event['groups'][0]}" if event["value"] else f"recovery {event['p_eventid']}"


def update(problem, action, message="", user="1"):
    number = str(len(problem["acknowledges"]) + 9)
    problem["acknowledges"].append({"acknowledgeid": number, "userid": user, "action": str(action), "message": message})


@pytest.fixture
def zabbix():
    """A Zabbix with one open problem, which has been sent."""
    fake_zabbix = FakeZabbix()
    fake_zabbix.add()
    assert fake_zabbix.changes() == ["problem 1 in Linux"]
    return fake_zabbix


def test_each_change_is_sent_once(zabbix):
    assert zabbix.changes() == []
    zabbix.problems[0]["r_eventid"] = "90"
    update(zabbix.add(), 2)
    assert zabbix.changes() == ["recovery 1", "problem 2 in Linux", "ack 2 by bob"]
    assert (zabbix.changes(), zabbix.state.problems) == ([], {"2": 9})


def test_problem_that_ended_between_two_polls_is_sent_with_its_times(zabbix):
    zabbix.add()["r_eventid"] = "90"
    messages, zabbix.state = poll(zabbix, zabbix.state)
    sent = [(describe(message), message["event"]["clock"]) for message in messages]
    assert (sent, zabbix.changes()) == ([("problem 2 in Linux", "1"), ("recovery 2", "600")], [])
    assert messages[0]["event"]["r_clock"] == "600"


def test_a_change_of_severity_sends_the_problem_again_without_its_old_acknowledgement(zabbix):
    update(zabbix.problems[0], 2)
    zabbix.changes()
    zabbix.problems[0]["severity"] = "5"
    assert (zabbix.changes(), zabbix.changes()) == (["problem 1 in Linux"], [])


@pytest.mark.parametrize("hidden", [("problem.get",), ("problem.get", "event.get")])
def test_problem_that_only_vanishes_stays_open_until_its_recovery_is_seen(zabbix, hidden):
    zabbix.hidden = hidden
    assert zabbix.changes() == []
    zabbix.hidden, zabbix.problems[0]["r_eventid"] = (), "90"
    assert zabbix.changes() == ["recovery 1"]


def test_a_problem_and_its_ack_are_held_back_until_its_host_can_be_looked_up(zabbix):
    update(zabbix.add(), 2)
    zabbix.hidden = ("trigger.get",)
    assert zabbix.changes() == []
    zabbix.hidden = ()
    assert zabbix.changes() == ["problem 2 in Linux", "ack 2 by bob"]


def test_acks_and_their_removals_are_forwarded_unless_canopsis_made_them(zabbix):
    steps = [
        (6, "ann [Canopsis K7QX-27AB]", "1", []),
        (20, "[Canopsis K7QX-27AB]", "1", []),
        (6, "mine", "1", ["ack 1 by bob"]),
        (4, "only a message", "1", []),
        (16, "", "2", ["ackremove 1 by Zabbix"]),
    ]
    for action, message, user, expected in steps:
        update(zabbix.problems[0], action, message, user)
        assert zabbix.changes() == expected, message
