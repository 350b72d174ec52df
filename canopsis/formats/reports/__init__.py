"""The file formats of reports."""
