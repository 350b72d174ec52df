"""Hosts with their health."""
