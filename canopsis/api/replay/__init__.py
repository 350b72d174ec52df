"""Routes that replay the past under a draft configuration, and the process that does the work."""
