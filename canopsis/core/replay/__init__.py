"""Replays the past of a site under today's configuration and under a draft, and compares who is paged.

- ``history``: the events to replay, from the event log or rebuilt from stored alarms.
- ``playback``: feeds the events to a ``dry_run.Simulation``, and collects its pages.
- ``comparison`` and ``report``: the pages of each person, and the problems that differ.
- ``caveats``: what the stored history cannot tell.

No module here decides who is paged. That is left to ``core.notifications.paging``.
"""
