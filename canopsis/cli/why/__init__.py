"""``canopsis why``, and the output formatting that it shares with ``canopsis rules try``."""
