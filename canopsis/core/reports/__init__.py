"""Periodic reports on alarms and on-call workload, and incident timelines."""
