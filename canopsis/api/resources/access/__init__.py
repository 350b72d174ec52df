"""Routes for users, roles, sessions and the audit trail."""
