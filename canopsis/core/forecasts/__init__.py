"""Predicts when disk space, memory or queue capacity will run out, or a certificate will expire."""
