"""Routes to edit, comment on, import and export entities (hosts and services)."""
