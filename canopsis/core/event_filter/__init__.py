"""The event filter: rules that drop, enrich or rename events."""
