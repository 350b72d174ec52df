"""A generated month goes through the real engines, and its reports must equal a recount of the raw history."""

from collections import Counter
from datetime import datetime
from random import Random
from zoneinfo import ZoneInfo

import pytest

from canopsis.store import notifications
from canopsis.store.history import event_log
from canopsis.store.reports import activity
from tests.servers.reports.recount import Recount
from tests.servers.store.clockwork import START
from tests.servers.store.paging_site import at

pytestmark = pytest.mark.long

PARIS = ZoneInfo("Europe/Paris")
MINUTE, HOUR, DAY = 60, 3600, 86_400

HOSTS = {
    "sw": {"team": "network", "infos": {"site": "paris"}},
    "web1": {"team": "web", "infos": {"site": "paris"}, "parents": ["component:sw"]},
    "web2": {"team": "web", "infos": {"site": "lyon"}, "parents": ["component:sw"]},
    "db": {"team": "web", "infos": {"site": "lyon"}},
}
SUBJECTS = {
    "": lambda _fields: True,
    "team=web": lambda fields: fields.get("team") == "web",
    "site=lyon": lambda fields: fields["infos"].get("site") == "lyon",
}
# The first has a clock change. The second is read from the sums of a day and of a month.
PERIODS = {"2037-W43": ("10-19", "10-26"), "2037-10-31/2037-11-30": ("10-31", "12-01"), "2037": ("01-01", "12-31")}


class Month:
    def __init__(self, site):
        self.site, self.random, self.events = site, Random(50), []

    def set_up(self):
        site = self.site
        site.save("report-settings", "default", timezone="Europe/Paris")
        site.add_recipients()
        site.save("contact", "ann", to=["first", "ann@example.org"])
        site.save("contact", "bob", to=["second"])
        site.save("rota", "ops", members=["ann", "bob"], start=at(0), every="1d", timezone="Europe/Paris")
        site.rule(to=["rota:ops"], escalate=[{"after": "10m", "to": ["rota:ops/2"]}], on=["opened", "resolve", "ack"])
        site.save("delay-rule", "load", pattern={"resource": "load"}, problem_delay="5m")
        site.save("flapping-rule", "short", pattern={"resource": "http"}, shorter_than="2m")
        self.check(0, *HOSTS)
        for name, facts in HOSTS.items():
            site.change(f"component:{name}", **facts)

    def check(self, state, *names):
        self.site.checks(state, *names)
        self.site.wait(0)
        self.events += [(self.site.now, HOSTS[name.partition("/")[0]]) for name in names]

    def pause(self, longest):
        self.site.pass_time(self.random.randint(20, longest))

    def play_incident(self):
        random, site = self.random, self.site
        is_storm = random.random() < 0.2
        name = "sw" if is_storm else f"{random.choice([*HOSTS])}/{random.choice(['disk', 'load', 'http'])}"
        names = [name, "web1", "web2", "web2/disk"] if is_storm else [name]
        self.check(2 if is_storm else random.choice([1, 2, 2]), *names)
        self.pause(random.choice([60, 20 * MINUTE]))
        for kind in random.choice([(), (), ("ack",), ("comment",), ("ack", "ackremove", "ack"), ("ack", "ackremove")]):
            site.act(kind, name, output="noted")
            self.pause(2 * HOUR)
        if random.random() < 0.1:
            site.act("cancel", name)
        else:
            self.check(0, *names)
        if random.random() < 0.2:
            self.pause(25)
            self.check(2, name)
            self.pause(HOUR)
            self.check(0, name)
        site.pass_time(10 * MINUTE)
        site.pass_time(random.randint(2 * HOUR, 48 * HOUR))

    def dies_after(self, writes):
        return self.random.randint(0, len(writes)) if self.random.random() < 0.2 else None


def midnight(day):
    return datetime.fromisoformat(f"2037-{day}").replace(tzinfo=PARIS).timestamp()


def test_report_figures_match_a_recount_despite_repeated_engine_crashes(site, monkeypatch):
    monkeypatch.setattr(activity, "MAX_EVENTS", 5)
    month = Month(site)
    month.set_up()
    month.check(2, "db/backup")
    while site.now < START + 31 * DAY:
        month.play_incident()
        # The first ten days are existing history. Later, days are summed while their alarms are still open.
        if site.now > START + 10 * DAY and month.random.random() < 0.4:
            month.check(2, "db/replication")
            site.sum_up(month.dies_after)
            month.pause(DAY)
            site.act("ack", "db/replication")
            month.check(0, "db/replication")
    site.catch_up()
    reports = {
        (period, subject): site.report(f"period={period}&{subject}") for period in PERIODS for subject in SUBJECTS
    }

    for (period, subject), report in reports.items():
        start, stop = map(midnight, PERIODS[period])
        expected = Recount(site.db, start, stop, PARIS, SUBJECTS[subject])
        events = sum(start <= moment < stop and SUBJECTS[subject](host) for moment, host in month.events)
        figures = expected.figures() | {"events": events}
        assert {name: report["current"][name] for name in figures} == figures, (period, subject)
        assert +Counter({day["day"]: day["incidents"] for day in report["days"]}) == expected.days()
        assert [(x["alarm_id"], x["start"], x["stop"]) for x in report["longest_outages"]] == expected.longest(site.now)
        noisiest = [(x["entity_id"], x["alarms"], x["healed_untouched"], x["pages"]) for x in report["noisiest_checks"]]
        assert noisiest == expected.noisiest()
        workloads = site.people(f"period={period}&{subject}")
        to_acknowledge = {name: own.pop("time_to_acknowledge") for name, own in workloads.items()}
        assert to_acknowledge["ann"] == figures["time_to_acknowledge"]
        people = {name: +Counter(own | {"on_call": 0}) for name, own in workloads.items()}
        assert {name: own for name, own in people.items() if own} == expected.people()

    year = reports["2037", ""]["current"]
    assert year["alarms"] > year["incidents"] > year["never_acknowledged"] > year["ongoing"] > 0
    assert min(year["healed_untouched"], year["pages"], year["time_to_acknowledge"]["count"]) > 5
    # The clocks went back on this day.
    assert {name: own["on_call"] for name, own in site.people("period=2037-10-25").items()} == {
        "ann": 0,
        "bob": 25 * HOUR,
    }

    # Events and notifications expire. A change of the settings then sums all alarms again.
    site.db[event_log.COLLECTION].delete_many({})
    site.db[notifications.COLLECTION].delete_many({})
    site.save("report-settings", "default", timezone="Europe/Paris", site_info="place")
    assert site.report()["counted_until"] is None
    site.catch_up()
    assert site.report("period=2037")["current"] == year
