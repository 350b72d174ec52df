"""Which process holds which partition."""
