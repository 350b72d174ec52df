"""When something applies: durations, time zones and recurrences."""
