"""Configuration as code: export, plan and apply, using the same checks as the CRUD routes of each item kind."""
