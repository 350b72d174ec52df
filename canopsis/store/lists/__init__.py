"""What lists do with the facts of entities: find who has them, and count alarms by them."""
