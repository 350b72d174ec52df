"""Backups of a site: the archive, taking one, and restoring one."""
