"""What became of the events of each source, and the alarm for failures that were lost."""
