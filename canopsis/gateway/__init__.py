"""The gateway: receives syslog, SNMP traps and mail, keeps them on disk, and posts them to the site."""
