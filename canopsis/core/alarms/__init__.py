"""The alarm document and its life cycle."""
