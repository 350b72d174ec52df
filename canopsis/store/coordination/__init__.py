"""What processes use to share work and do it once."""
