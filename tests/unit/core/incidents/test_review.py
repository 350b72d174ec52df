"""The review of a major incident, as Markdown."""

from zoneinfo import ZoneInfo

from canopsis.core.incidents.incident import IncidentDowntime, MajorIncident
from canopsis.core.incidents.review import write_review
from canopsis.core.incidents.texts import ENGLISH
from canopsis.core.incidents.timeline import IncidentEntry
from tests.support.core_samples import NOW
from tests.unit.core.incidents.test_timeline import COPY


def review(*entries, **fields):
    incident = MajorIncident(id="i", title="Outage", severity=1, began=NOW, declared=NOW, declared_by="ann", **fields)
    return write_review(incident, entries, zone=ZoneInfo("Europe/Paris"), texts=ENGLISH, now=NOW + 7200)


def test_an_open_incident_shows_its_duration_so_far_and_empty_sections_for_the_cause_and_the_actions():
    assert "- **Duration**: 2h so far\n\n## Cause\n\n## Actions\n\n## Timeline" in review()


def test_a_resolved_incident_lists_its_downtime_and_its_alarms_in_local_time():
    shop = IncidentDowntime(business_service="shop", name="Shop", down=60, excused=120, no_data=180, outside_hours=240)
    lines = review(open=False, resolved=NOW + 3600, downtimes=[shop], alarms=[COPY]).splitlines()
    assert "- **Duration**: 1h" in lines
    assert "| Shop | 1m | 2m | 3m | 4m |" in lines
    assert "| srv1 | 2023-11-14 23:13:20 | 2023-11-14 23:14:20 | Disk full |" in lines


def test_a_long_note_is_not_shortened():
    note = IncidentEntry(id="n", t=NOW, kind="note", label="Note", who="ann", text="x" * 2000)
    assert f"| Note | ann | {note.text} |" in review(note)


def test_the_review_says_if_anything_was_left_out():
    assert "are missing" in review(truncated=True)
    assert "are missing" not in review()
