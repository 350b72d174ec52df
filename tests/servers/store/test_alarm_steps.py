"""Finding the archived steps of redelivered events."""

from canopsis.core.alarms.alarm import Step
from canopsis.core.alarms.steps import Segment
from canopsis.store.alarms import steps

ALARMS = range(200)


def archive(db, batch, previous_batch):
    """Store one segment for each alarm, with the step of an event that is named like the batch."""
    step = Step(type="stateinc", t=1, author="", message="", value=2, e=batch)
    segments = [
        Segment(id="", alarm_id=f"a{at}", older=previous_batch and steps.segment_id(previous_batch, at), steps=[step])
        for at in ALARMS
    ]
    db[steps.COLLECTION].insert_one(steps.insert(batch, segments).document)


def test_archived_step_lookups_are_batched_and_stop_at_the_first_segment_without_a_match(watched):
    db, commands = watched
    archive(db, "first", "")
    archive(db, "second", "first")
    archive(db, "third", "second")
    searches = {steps.segment_id("third", at): {"third", "second" if at else "first"} for at in ALARMS}
    commands.sent.clear()

    steps_by_alarm = steps.steps_of_events(db, searches)

    assert [step.e for step in steps_by_alarm.pop("a0")] == ["third"]
    assert [[step.e for step in alarm_steps] for alarm_steps in steps_by_alarm.values()] == [["second", "third"]] * 199
    assert commands.names() == ["find"] * 3
