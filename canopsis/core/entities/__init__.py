"""The hosts, services and connectors that events are about."""
