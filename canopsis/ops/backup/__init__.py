"""Creates, stores and restores backups."""
