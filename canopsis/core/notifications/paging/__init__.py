"""Decides whom to page about an alarm, and when.

The worker matches each change against the rules (``routing``). The sender collects these changes, due timers and
delivery results (``rounds``), and passes each alarm concerned through seven stages:

1. ``observation``: how long has each problem lasted? See also ``problem_clock`` and ``alert_clock``.
2. ``waits``: which problems are due?
3. ``responsibility``: who is responsible for them? ``state_machine`` runs stages 2 and 3.
4. ``escalation_and_handover``: who of them lacks a page, and is the next step due?
5. ``fallback``: was nobody reached?
6. ``updates`` and ``past_problems``: who needs to learn of a change, or of the end?
7. ``ladders``: by which of a person's channels?

In a storm, most new followers skip the stages: see ``covered_followers``.

The terms:

- A *notice* is the stored state of one rule for one alarm. It has a part for each stage, such as ``notice.waits``.
- A *run* is one escalation through the rule's steps. A notice has one for each responsible team.
- A *hold* is a reason not to page now. A *mute* is a hold that a person chose.
- A *follower* is an alarm that is grouped under another, its *cause*.
- A *round* is one pass over all alarms that have new input.

``docs/paging-guarantee.md`` states the guarantee, and ``tests/paging_simulator`` checks it.
"""
