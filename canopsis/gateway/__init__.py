"""The gateway: receives syslog, SNMP traps and mail, queues them on disk, and posts them to the Canopsis API."""
