"""Computed metrics: a formula over other metrics, with thresholds."""
