"""Compares paging before and after a change of the configuration, before that change is saved.

- ``preview``: the kinds of item whose changes are compared.
- ``versions``: the configuration with and without the change.
- ``seen_alerts``: reduces the stored alarms to the few alerts that the rules can tell apart.
- ``alert_inputs``: how those alerts reach each version, if hosts, mappers or the rules that raise them change.
- ``alert_changes``: tries those alerts in a dry run of each version.
- ``duty_changes``: who is on call now, and the gaps that the readiness check finds in each version.
- ``comparison``: runs both.
- ``result`` and ``text``: what the user is shown.

No module here decides who is paged.
"""
