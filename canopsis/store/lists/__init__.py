"""What lists do beyond filters: find who has some facts, count alarms by them, and fold alarms behind causes."""
