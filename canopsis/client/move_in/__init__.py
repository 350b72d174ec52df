"""Fetches the data of Opsgenie, PagerDuty and Grafana OnCall. It only reads."""
