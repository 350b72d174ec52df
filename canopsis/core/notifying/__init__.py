"""Who is told of an alarm, and when: the stages of a notification."""
