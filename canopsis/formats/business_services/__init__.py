"""Imports business services from other tools."""
