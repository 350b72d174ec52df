"""The translatable texts of reports, for the PDF, the mail and the command line. ``|`` separates list entries."""

from __future__ import annotations

ENGLISH = {
    "title": "Operations report",
    "title_team": "Operations report: team {name}",
    "title_site": "Operations report: site {name}",
    "title_business_service": "Operations report: {name}",
    "months": "January|February|March|April|May|June|July|August|September|October|November|December",
    "short_months": "Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec",
    "date": "{day} {month} {year}",
    "days": "{first} to {last}",
    "compared_with": "Compared with {period}. Days follow the time zone {zone}.",
    "not_compared": "No earlier period to compare with. Days follow the time zone {zone}.",
    "summing": "The history is still being summed, so these figures are incomplete.",
    "running": "This period has not ended. Counted until {time}.",
    "history_since": "The history begins on {date}.",
    "events_since": "Events are counted since {date}.",
    "pages_since": "Pages and hours on call are counted since {date}.",
    "before": "before: {value}",
    "funnel_columns": "|This period|Before",
    "incidents": "Incidents",
    "median_to_acknowledge": "Median time to acknowledge",
    "median_to_recover": "Median time to recover",
    "never_acknowledged": "Never acknowledged",
    "healed_untouched": "Healed untouched",
    "pages": "Pages",
    "of": "{count} of {total}",
    "per_day": "Incidents per day",
    "legend": "This period|Before",
    "response": "Response times",
    "response_columns": "|Incidents|Median|90th percentile|Mean",
    "to_acknowledge": "To acknowledge",
    "to_recover": "To recover",
    "funnel": "From events to pages",
    "events": "Events",
    "alarms": "Alarms",
    "sla": "SLA",
    "sla_columns": "Business service|Availability|Target|Downtime|Result",
    "met": "Met",
    "on_track": "On track",
    "missed": "Missed",
    "outages": "Longest outages",
    "outage_columns": "Cause|Began|Lasted|Grouped alarms|Acknowledged by|Ticket",
    "ongoing": "{duration}, ongoing",
    "noisiest": "Noisiest checks",
    "noisiest_columns": "Check|Alarms|Healed untouched|Pages",
    "people": "People",
    "people_columns": "Person|Pages|Business hours|Off hours|Night|Nights disturbed|Hours on call",
    "people_note": (
        "Business hours, off hours and night count interruptions: pages other than mail, where those within a minute "
        "are one. Night is from 22:00 to 08:00."
    ),
    "definitions": (
        "An incident is an alarm or a group of alarms, unless it stayed muted. A page is a delivered message that asks "
        "for attention. Figures in brackets are those of the period before."
    ),
    "units": "d|h|min|s",
    "thousands": ",",
    "decimal": ".",
    "percent": "{value}%",
    "label": "{name}: {value}",
}
