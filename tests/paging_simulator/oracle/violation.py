from typing import NamedTuple

VIOLATION_KINDS = {
    "page_late": "Somebody whom a due step names was not covered in time.",
    "fallback_missed": "The last step reached nobody, and the fallback did not follow.",
    "unmarked": "A problem had reached nobody, and the console did not say so.",
    "reminder_late": "A reminder did not follow on time.",
    "past_unreported": "A problem was due for a page, ended before anybody was reached, and was never reported.",
    "other_team_unpaged": "An acknowledgement kept the one page from people responsible only for another alert.",
    "wrong_alert_first": "A page did not name its reader's own worst alert first.",
    "resolved_while_open": "A message called an open alarm resolved.",
    "resolution_missed": "A pager got a page, but not the end of its problem.",
    "channel_missed": "A channel of a ladder was not paged on time.",
    "manual_page_missed": "A page by hand went neither to its recipients nor to the fallback.",
    "why_untrue": "`why` was wrong about a delivery, or announced a page that did not come.",
    "safety_check_fired": "The safety check reported an alarm that a rule matches.",
    "too_soon": "A page came less than five minutes after the last one about its subject, without a reason.",
    "muted_page": "A page named only alerts that were muted.",
    "page_in_pause": "A page named only followers whose cause had just recovered.",
}


class Violation(NamedTuple):
    kind: str
    at: float
    entity: str
    rule: str = ""
    detail: str = ""
