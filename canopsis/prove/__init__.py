"""``canopsis prove``: sends events while injecting faults, and compares the results with a reference model.

``plan`` generates the events, ``model`` and ``operator_actions`` compute the expected alarms, ``explain`` accounts for
timers, and ``compare`` lists the differences. These modules are pure and share no code with the engines. ``sender``,
``bulk``, ``outages`` and ``observe`` act on the site through its public API and through signals.
"""
