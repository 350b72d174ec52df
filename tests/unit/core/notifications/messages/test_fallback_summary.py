"""The summary message that goes to the fallback recipients."""

from canopsis.core.notifications.messages.fallback_summary import build_summary_alert
from canopsis.core.notifications.rule import DEFAULT_RULE


def test_the_fallback_summary_is_a_critical_page_that_opens_its_own_incident():
    text = "Nobody was notified of db1 disk."
    message = DEFAULT_RULE.message("n1", build_summary_alert("summary-1", text, now=1_800_000_000.0))
    assert message.subject == f"CRITICAL Canopsis: {text}"
    assert (message.happened, message.needs_attention, message.incident) == (("opened",), True, "summary-1")
