"""Routes for notifications, their rules, receivers and mail servers."""
