"""Routes that accept PagerDuty, Opsgenie and Zabbix alerts, whose recoveries name an alert key instead of a host."""
