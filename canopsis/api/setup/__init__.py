"""The checklist for setting up a site."""
