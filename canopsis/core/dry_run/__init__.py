"""Finds out who would be paged, by running a site's own logic in memory with a simulated clock. It sends nothing.

- ``configuration``: the compiled rules and recipients, from a database or from files.
- ``draft`` and ``stored_configuration``: an unsaved change, and a site's configuration with and without it.
- ``worker``, ``grouping`` and ``sender``: what the engines of these names do, without a database or a broker.
- ``simulation``: the clock. It takes any stream of events, and yields the messages that they cause.
- ``scenario`` and ``stored_alarms``: what a user can try.
- ``timeline``: runs a simulation, and explains its result.
- ``config_tests``: compares a timeline with what a user expects.

No module here decides who is paged. That is left to ``core.notifications.paging``.
"""
