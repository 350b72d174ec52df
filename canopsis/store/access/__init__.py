"""Stores users, their API keys and sessions, and the audit trail."""
