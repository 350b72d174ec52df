"""Support for actions on alarm groups: a root cause and the alarms grouped under it (its followers)."""
