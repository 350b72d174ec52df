"""Routes that cannot be disabled, and request handling code shared by several API resources."""
