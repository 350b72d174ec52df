"""Time handling for rules: durations, dates, time zones and recurring schedules."""
