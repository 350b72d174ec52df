"""Reads the names of a site, and finds and rewrites what refers to them."""

from canopsis.store.references.names import LiveNames, read_items, read_names

__all__ = ["LiveNames", "read_items", "read_names"]
