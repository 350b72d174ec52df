"""Chat notifiers. They escape an alarm's text, so that it cannot inject markup or mention anyone."""
