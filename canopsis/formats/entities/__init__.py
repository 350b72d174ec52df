"""Files of entities, read for an import and written by an export."""
