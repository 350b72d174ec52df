"""The web services for users and their rights."""
