"""``canopsis prove``: sends events during outages and compares the results with a simple model.

``plan`` says what is sent, ``model`` and ``operator_actions`` what must result, ``explain`` what timers did
meanwhile, ``compare`` what differs: these are pure, and know nothing of the engines' own life cycle. ``sender``,
``bulk``, ``outages`` and ``observe`` touch the site: over its public API, and by signals.
"""
