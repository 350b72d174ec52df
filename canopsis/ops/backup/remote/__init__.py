"""Backup storage on an SFTP server or in an S3 bucket."""
