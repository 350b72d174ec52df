"""Counts the figures of a report again from the raw history, as the manual defines them. It uses none of our code."""

import json
from collections import Counter, defaultdict
from datetime import datetime, timedelta
from math import ceil

ACTIONS = {"ack", "snooze", "cancel", "comment", "assign", "changestate", "declareticket", "assocticket"}
ASKS_FOR_ATTENTION = {"opened", "stateinc", "escalation", "reminder", "flapping"}


def all_alarms(db):
    """Return every alarm, with all its steps."""
    segments = {f"{x['_id']}.{n}": segment for x in db.alarm_steps.find() for n, segment in enumerate(x["segments"])}
    alarms = list(db.alarms.find())
    for alarm in alarms:
        steps, older = [step for step in alarm["steps"] if step["type"] != "statecounter"], alarm.get("older")
        while older:
            steps, older = segments[older]["steps"] + steps, segments[older]["older"]
        alarm["steps"] = steps
    return alarms


def summary(durations):
    ordered = sorted(round(duration) for duration in durations)
    if not ordered:
        return {"count": 0, "median": None, "p90": None, "mean": None}
    median, p90 = (round(ordered[ceil(len(ordered) * share) - 1], 0) for share in (0.5, 0.9))
    rounded = [round(seconds, -max(0, len(str(seconds)) - 3)) for seconds in (median, p90)]
    return {"count": len(ordered), "median": rounded[0], "p90": rounded[1], "mean": round(sum(ordered) / len(ordered))}


def _first(alarm, kind):
    return next((step["t"] for step in alarm["steps"] if step["type"] == kind), None)


def _recovered(alarm):
    return None if alarm["state"] else [x["t"] for x in alarm["steps"] if x["type"] == "statedec"][-1]


def _ended(alarm):
    return _recovered(alarm) or alarm["resolved"]


def _is_healed(alarm):
    return not alarm["state"] and not ACTIONS & {step["type"] for step in alarm["steps"]}


def _asks_for_attention(message):
    has_active_followers = (message["alert"]["followers"] or {}).get("burning")
    return ASKS_FOR_ATTENTION & set(message["happened"]) or ("resolve" in message["happened"] and has_active_followers)


class Recount:
    """``belongs`` selects the alarms and alerts of the report's subject."""

    def __init__(self, db, start, stop, zone, belongs):
        everything = all_alarms(db)
        in_period = [alarm for alarm in everything if start <= alarm["created"] < stop]
        causes = {alarm["cause"]["alarm_id"] for alarm in everything if alarm["cause"] and belongs(alarm)}
        self.zone = zone
        self.alarms = [alarm for alarm in in_period if belongs(alarm)]
        self.incidents = [
            alarm
            for alarm in in_period
            if not alarm["cause"]
            and not all(step.get("muted") for step in alarm["steps"])
            and (belongs(alarm) or alarm["_id"] in causes)
        ]
        sent = [
            document | {"alert": json.loads(document["alert"])} for document in db.notifications.find({"state": "sent"})
        ]
        self.pages = [
            notification
            for notification in sorted(sent, key=lambda each: each["sent"])
            if start <= notification["sent"].timestamp() < stop
            and _asks_for_attention(notification)
            and belongs(notification["alert"])
        ]

    def figures(self):
        acks = [_first(incident, "ack") - incident["created"] for incident in self.incidents if _first(incident, "ack")]
        return {
            "alarms": len(self.alarms),
            "incidents": len(self.incidents),
            "pages": len(self.pages),
            "healed_untouched": sum(map(_is_healed, self.alarms)),
            "never_acknowledged": sum(
                1 for incident in self.incidents if _ended(incident) and not _first(incident, "ack")
            ),
            "ongoing": sum(1 for incident in self.incidents if not _ended(incident)),
            "time_to_acknowledge": summary(acks),
            "time_to_recover": summary(_recovered(x) - x["created"] for x in self.incidents if not x["state"]),
        }

    def days(self):
        return Counter(
            str(datetime.fromtimestamp(incident["created"], self.zone).date()) for incident in self.incidents
        )

    def longest(self, now):
        critical = [
            incident
            for incident in self.incidents
            if any(x["type"] == "stateinc" and x["value"] == 2 for x in incident["steps"])
        ]
        ranked = sorted(critical, key=lambda each: (each["created"] - (_ended(each) or now), each["_id"]))
        return [(alarm["_id"], alarm["created"], _ended(alarm)) for alarm in ranked[:10]]

    def noisiest(self):
        alarms = Counter(alarm["entity_id"] for alarm in self.alarms)
        healed = Counter(alarm["entity_id"] for alarm in self.alarms if _is_healed(alarm))
        pages = Counter(page["entity_id"] for page in self.pages)
        ranked = sorted(alarms, key=lambda name: (-alarms[name], name))
        return [(name, alarms[name], healed[name], pages[name]) for name in ranked[:10]]

    def people(self):
        counts_by_person, nights, last = defaultdict(Counter), defaultdict(set), {}
        for page in self.pages:
            person, moment = page["alert"]["context"]["contact"], page["sent"].astimezone(self.zone)
            counts_by_person[person]["pages"] += 1
            if "@" in page["receiver"]:
                continue
            is_new = person not in last or page["sent"] - last[person] > timedelta(seconds=60)
            last[person] = page["sent"]
            if is_new and (moment.hour >= 22 or moment.hour < 8):
                counts_by_person[person]["night"] += 1
                nights[person].add(moment.date() - timedelta(days=moment.hour < 8))
            elif is_new:
                counts_by_person[person][
                    "business_hours" if moment.hour < 18 and moment.isoweekday() <= 5 else "off_hours"
                ] += 1
        return {
            person: +Counter(counts, nights_disturbed=len(nights[person]))
            for person, counts in counts_by_person.items()
        }
