"""One interface to the service "Disk usage" of db1 in the real Icinga, Nagios and Zabbix."""

from tests.support.icinga import real_icinga
from tests.support.nagios import ZONE, real_nagios
from tests.support.zabbix import real_zabbix


class IcingaTool:
    name, server = "icinga", staticmethod(real_icinga)

    def __init__(self, icinga):
        self.icinga = icinga
        self.settings = {"url": icinga.url, "user": icinga.user, "password": icinga.password, "ca_file": icinga.ca_file}
        self.wrong = {"password": "wrong"}

    def result(self, state):
        self.icinga.result("db1", "Disk usage", state)

    def acknowledge(self):
        self.icinga.act("acknowledge-problem", "db1", "Disk usage", author="bob", comment="mine")

    def _all(self, objects):
        return [result["attrs"] for result in self.icinga.call("GET", f"/v1/objects/{objects}")["results"]]

    def acknowledgement(self):
        return self._all("services")[0]["acknowledgement"] and self._all("comments")[-1]["text"]

    def count_acknowledgements(self):
        """Count the requests, because Icinga rejects a second acknowledgement and keeps no other trace of it."""
        return self.icinga.log().count("Request: POST /v1/actions/acknowledge-problem")

    def add_downtime(self, start, stop):
        self.icinga.act("schedule-downtime", "db1", "", author="bob", comment="mine", start_time=start, end_time=stop)

    def downtime_ends(self):
        return {downtime["end_time"] for downtime in self._all("downtimes")}


class NagiosTool:
    name, server = "nagios", staticmethod(real_nagios)

    def __init__(self, nagios):
        self.nagios, self.result, self.wrong = nagios, nagios.result, {"password": "wrong"}
        self.settings = {"url": nagios.url, "user": nagios.user, "password": nagios.password}
        self.settings |= {"date_format": "iso8601", "timezone": ZONE}

    def acknowledge(self):
        self.nagios.command("ACKNOWLEDGE_SVC_PROBLEM;db1;Disk usage;2;1;0;bob;mine")

    def acknowledgement(self):
        comments = self.nagios.status("commentlist&details=true")["commentlist"].values()
        is_acknowledged = self.nagios.service()["problem_has_been_acknowledged"]
        return is_acknowledged and "".join(x["comment_data"] for x in comments if x["entry_type"] == "acknowledgement")

    def count_acknowledgements(self):
        return (self.nagios.folder / "nagios.log").read_text().count("EXTERNAL COMMAND: ACKNOWLEDGE_SVC_PROBLEM")

    def add_downtime(self, start, stop):
        self.nagios.command(f"SCHEDULE_HOST_DOWNTIME;db1;{start};{stop};1;0;0;bob;mine")

    def downtime_ends(self):
        return {x["end_time"] // 1000 for x in self.nagios.status("downtimelist&details=true")["downtimelist"].values()}


class ZabbixTool:
    name, server = "zabbix", staticmethod(real_zabbix)

    def __init__(self, zabbix):
        self.zabbix, self.result = zabbix, zabbix.result
        self.settings, self.wrong = {"url": zabbix.url, "token": zabbix.token}, {"token": "wrong"}

    def acknowledge(self):
        self.zabbix.call(
            "event.acknowledge", {"eventids": self.zabbix.problems()[0]["eventid"], "action": 6, "message": "mine"}
        )

    def acknowledgement(self):
        [problem] = self.zabbix.problems()
        return problem["acknowledged"] == "1" and problem["acknowledges"][0]["message"]

    def count_acknowledgements(self):
        events = self.zabbix.call("event.get", {"select_acknowledges": "extend"})
        return sum(len(event["acknowledges"]) for event in events)

    def add_downtime(self, start, stop):
        hosts, periods = self.zabbix.call("host.get", {"output": ["hostid"]}), [{"start_date": start, "period": 600}]
        times = {"active_since": start, "active_till": stop, "timeperiods": periods}
        self.zabbix.call("maintenance.create", {"name": "mine", "hosts": hosts} | times)

    def downtime_ends(self):
        return {int(maintenance["active_till"]) for maintenance in self.zabbix.call("maintenance.get", {})}
