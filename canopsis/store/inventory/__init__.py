"""Stores what users and imports write about entities: inventory data, comments, and imports in progress."""
