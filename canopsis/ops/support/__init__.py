"""Diagnostics for ``canopsis doctor`` and ``canopsis support-bundle``."""
