"""Routes for documents about the past."""
