"""The engines of the chain."""
