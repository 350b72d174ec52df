"""Decides whom to page about an alarm, and when. ``docs/paging-guarantee.md`` states what it must achieve.

Two kinds of fact are stored: what each alert did (``recording``), and what was sent (``log``). ``decision.decide``
computes everything else from them in one pass, each time that it is called:

1. ``timelines`` and ``problems``: which alert fails under which rule, when is that due, and what mutes it?
2. ``coverage``: which of the pages so far cover a problem?
3. ``needs``: does the problem need a response, one page, a report or nothing? ``manual_pages`` adds requests.
4. ``escalation``: which steps are due, and who of those that they name is not covered?
5. ``waits`` and ``pace``: should that page wait a little?
6. ``pages``: one message for each subject and destination. ``ladders`` chooses a person's channels.
7. ``outcomes``: is the problem waiting, paged, muted or not notified?
8. ``updates``: who needs to learn of a change, or of the end?

``tracker`` knows which alarms to evaluate when. ``routing`` serves the rules that send every change to a program.

The terms:

- A *problem* is the failure of one alert under one rule, for one team. Short recoveries do not end it.
- A *follower* is an alarm that is grouped under another, its *cause*.
- A *subject* is what problems share their messages by: their cause, their group of similar alerts, or their alarm.
- A *mute* is a reason not to page that a person chose. A *wait* is one that Canopsis chose.
"""
