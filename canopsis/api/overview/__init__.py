"""The figures of the overview screen."""
