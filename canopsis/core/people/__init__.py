"""People: a contact and a login that belong together are one person."""
