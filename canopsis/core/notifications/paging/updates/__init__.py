"""Updates about an alarm, such as an acknowledgement or its resolution. Unlike pages, they never escalate."""
