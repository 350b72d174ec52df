"""Routes that accept alerts in the formats of PagerDuty, Opsgenie and Zabbix.

In these formats, a recovery identifies its alert by a key instead of by host and service.
"""
