"""Turn declared endpoints into routes, responses and errors."""
