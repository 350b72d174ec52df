"""Mail to the subscribers of status pages. The notification sender's process runs it."""
