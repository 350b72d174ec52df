"""Routes for logins, users, API keys, roles and the audit trail."""
