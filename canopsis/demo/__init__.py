"""``canopsis demo``: a made-up company and its alarms."""
