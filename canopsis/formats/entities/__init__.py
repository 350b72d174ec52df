"""File formats for importing and exporting entities (hosts and services)."""
