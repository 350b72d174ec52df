"""Routes for gateways, the processes that forward syslog, SNMP traps, mail and other messages to Canopsis."""
