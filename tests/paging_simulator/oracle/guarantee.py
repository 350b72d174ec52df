"""The numbers of the guarantee in docs/how-it-works.md, in seconds."""

from tests.paging_simulator.scenario import CRITICAL, MINUTE, OK, UNKNOWN, WARNING

SEVERITY = {OK: 0, WARNING: 1, UNKNOWN: 2, CRITICAL: 3}

BEAT = 2.5
"""How late the sender may notice a change."""

FEW_SECONDS = 8.0
"""The bound on a page when nothing is in its way."""

GROUPING_WAIT = 30.0
RETRY_WAIT = 3 * MINUTE
RETRY_INTERVAL = 15 * MINUTE
LONGEST_RETRY_PAUSE = 10 * MINUTE

SHORT_BREAK = 5 * MINUTE
"""A shorter break does not end a problem."""

HEAD_START = MINUTE
"""An alarm keeps its own escalation if it was paged, and began before its cause by this much and by `after`."""

SHARED_PAGE = MINUTE
"""A rule may rely on a page that another rule sent to the same destination this long before."""

FLAPPING_DELAY = 5.0
YOUNG_CAUSE_WAIT = MINUTE
RECOVERY_WAIT = 10 * MINUTE
STAYED_DOWN = 5 * MINUTE
MIN_GROUP_GROWTH = 5
