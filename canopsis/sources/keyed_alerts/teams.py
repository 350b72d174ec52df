"""Turns an alert that names several teams into one alert for each, because an alert of Canopsis has one team."""

from canopsis.core.alarms.labels import fingerprint_of
from canopsis.sources.webhook import Raw

FURTHER_TEAMS = "further_teams"


def split_by_team(event: Raw) -> list[Raw]:
    """Return a check or an action that has ``FURTHER_TEAMS`` once for each team."""
    first = {name: value for name, value in event.items() if name != FURTHER_TEAMS}
    events = [first]
    for team in event.get(FURTHER_TEAMS, ()):
        fingerprint = fingerprint_of({"key": str(event["alert_fingerprint"]), "team": str(team)})
        events.append(first | {"alert_fingerprint": fingerprint} | ({"alert_team": team} if "state" in event else {}))
    return events
