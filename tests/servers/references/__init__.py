"""Tests of names and references, through the API and the engines."""
