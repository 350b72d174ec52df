"""The route that shows what became of the events of each source."""
