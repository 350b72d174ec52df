"""Explains past and future notifications about an alarm, for ``canopsis why`` and for dry runs of rules."""
