"""Commands for users, keys, roles and the audit trail."""
