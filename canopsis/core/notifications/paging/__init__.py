"""The notification pipeline, which decides who is notified of an alarm, when, and with what text.

A change of an alarm passes through these modules, in this order:

1. ``routing`` runs in the worker and matches the change against the rules.
2. ``rounds`` runs in the sender and collects the inputs: changes, timers and delivery results.
3. ``state_machine`` decides for each rule and alarm whether to wait, hold, notify or close.
4. ``escalation_and_handover`` pages whoever is responsible now, and moves on when they do not respond.
5. ``fallback`` pages the site's fallback recipients, or marks the alarm, when nobody was reached.
6. ``updates`` reports later changes to the people who were notified.
7. ``past_problems`` reports a problem that ended before anybody could be reached.
8. ``ladders`` sends the messages for a person over the channels that they have chosen.
9. ``rendering`` builds the text of each message when it leaves the outbox.

``alert_clock`` tracks each alert of an alarm, and ``alert_problems`` hands those that are due to step 3.
``manual_pages`` adds the pages that operators ask for.

A *notice* is the stored state of one rule for one alarm. A *follower* is an alarm grouped under another, its *cause*.
``docs/paging-guarantee.md`` states the guarantee, and ``tests/paging_simulator`` checks it.
"""
