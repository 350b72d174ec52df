"""Turns JSON from sources and from other engines into typed events."""
