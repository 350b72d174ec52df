"""Configuration as code: export, plan and apply, on top of the routes of each kind."""
