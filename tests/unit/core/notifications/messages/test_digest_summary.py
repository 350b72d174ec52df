"""How a digest summarises its messages."""

import json

import msgspec
import pytest

from canopsis.core.notifications.messages import webhook_subjects
from canopsis.core.notifications.messages.context import MessageContext, PastProblem
from canopsis.core.notifications.messages.digest_summary import find_acknowledgeable
from canopsis.core.notifications.messages.message import DigestItem, Message
from canopsis.engines.notification_sender.digests import build_digest
from canopsis.notifiers.texts import severity_of
from canopsis.notifiers.webhook import body_of
from tests.support.messages import GROUP, message


def alarm(host, service, *happened, **facts):
    return message(*happened, alarm_id=f"{host}/{service}", component=host, resource=service, **facts)


def timeouts(count=120):
    return [alarm(f"web{n % 30}", f"check{n}", output="socket timeout", parents=["sw-par-1"]) for n in range(count)]


def test_a_digest_does_not_merge_identical_outputs_under_different_parent_hosts():
    digest = build_digest([*timeouts(), alarm("pay01", "api", output="socket timeout", parents=["sw-lyo-1"])])
    assert digest.content.items == (
        "CRITICAL pay01 api: socket timeout",
        "CRITICAL 120 x socket timeout on 30 hosts behind sw-par-1",
    )


def test_outputs_that_differ_in_host_and_numbers_are_one_line():
    digest = build_digest([alarm(host, "disk", output=f"{host} is 9{n}.5% full") for n, host in enumerate("abcde")])
    assert digest.subject == "CRITICAL 5 x HOST is N% full on a, b, c and 2 more"


def test_a_list_that_is_too_long_is_summarised_by_host_and_then_by_parent():
    words = [first + second for first in "abcde" for second in "abcde"]
    on_one_host = [alarm("db01", word, output=f"{word} failed") for word in words]
    behind_one_parent = [alarm(word, "http", output=f"bad{word}", parents=["sw"], state=1) for word in words]
    assert build_digest([*on_one_host, *behind_one_parent, alarm("pay01", "api")]).content.items == (
        "CRITICAL pay01 api: no answer to ping",
        "CRITICAL 25 alarms on db01: aa, ab, ac and 22 more",
        "WARNING 25 alarms on 25 hosts behind sw: http",
    )


def test_many_unusual_warnings_do_not_push_out_a_critical_group():
    words = [first + second for first in "abcde" for second in "abcde"]
    warnings = [alarm(word, "disk", output=f"bad{word}", state=1) for word in words]
    digest = build_digest([*warnings, *timeouts()])
    assert digest.content.items[-1].startswith("CRITICAL 120 x socket timeout")
    assert digest.content.list_footer == "Not listed: 6 warning"
    assert severity_of(digest) == "critical"


def test_an_alarm_counts_once_with_its_latest_state():
    ended = [
        alarm(host, "http", step, state=state) for step, state in (("opened", 2), ("resolve", 0)) for host in "abcd"
    ]
    digest = build_digest(ended)
    assert (digest.subject, digest.needs_attention) == ("Resolved: 4 alarms on a, b, c and 1 more", False)


def test_a_digest_lists_still_active_grouped_alarms_before_resolutions():
    resolved = [alarm(f"web{n}", "http", "resolve", state=0) for n in range(138)]
    digest = build_digest([*resolved, message("resolve", state=0, followers=GROUP | {"burning": 6})])
    assert digest.subject == "CRITICAL 6 related alarms still active after sw1 recovered (+138 resolved)"
    assert json.loads(body_of(digest))["subject"] == "139 messages: 1 critical, 138 resolved"


def test_an_acknowledged_alarm_is_listed_after_those_that_nobody_has_taken():
    digest = build_digest([alarm("db01", "disk", "ack", ack={"author": "Ann"}), *timeouts(4)])
    assert [item[:16] for item in digest.content.items] == ["CRITICAL 4 x soc", "Ann acknowledged"]


def test_a_webhook_gets_the_messages_of_a_digest_in_the_form_that_programs_parse():
    cause = message(state=1, followers=GROUP)
    posted = json.loads(body_of(build_digest([alarm("db01", "disk"), cause])))
    assert posted["subject"] == "2 messages: 1 critical, 1 warning"
    assert posted["folded"][0] == {
        "notification_id": "n1",
        "alarm_id": "db01/disk",
        "subject": "[critical] db01/disk: opened",
        "happened": ["opened"],
    }


def test_a_shift_handover_digest_counts_open_alarms_unless_all_have_resolved():
    handover = [alarm(host, "disk", context={"occasion": "handover"}) for host in "ab"]
    assert build_digest(handover).subject == "You are now on call: 2 open alarms (2 critical)"
    ended = [alarm(host, "disk", "resolve", state=0) for host in "ab"]
    assert build_digest([*handover, *ended]).subject == "Resolved: a disk (+1 resolved)"


def test_a_digest_of_an_older_release_keeps_its_stored_subject_for_webhooks():
    assert webhook_subjects.digest_subject([DigestItem("n1", "a", "[critical] a: opened", ("opened",))]) is None


def test_the_link_of_a_digest_skips_alarms_that_are_handled_or_not_listed():
    taken = alarm("db01", "disk", "ack", ack={"author": "Ann"})
    words = [first + second for first in "abcde" for second in "abcde"]
    digest = build_digest([taken, *(alarm(word, "disk", output=f"bad{word}") for word in words)])
    *unhandled_lines, taken_line = digest.content.items
    assert taken_line.startswith("Ann acknowledged")
    assert digest.content.list_footer == "Not listed: 6 critical"
    listed_hosts = [line.split()[1] for line in unhandled_lines]
    assert [listed.host for listed in find_acknowledgeable(digest.folded)] == listed_hosts


def test_a_digest_of_past_problems_does_not_read_as_a_current_outage():
    context = msgspec.to_builtins(MessageContext(occasion="problem", past=PastProblem(2, 1200)))
    digest = build_digest([alarm(host, "disk", "opened", "resolve", state=0, context=context) for host in "ab"])
    assert digest.subject == "2 problems ended before anybody was notified"


@pytest.mark.parametrize(("count", "ending"), [(2, "b disk, c disk"), (5, "b disk, c disk and 3 more")])
def test_a_digest_names_or_counts_the_related_alarms_of_a_past_problem(count, ending):
    context = msgspec.to_builtins(MessageContext(occasion="problem", past=PastProblem(2, 1200)))
    group = {"alarms": count, "hosts": 2, "burning": 0, "state": 0, "by": "field", "detail": ""}
    behind = [{"component": host, "resource": "disk", "state": 0} for host in "bc"]
    past = alarm("a", "disk", "opened", "resolve", state=0, context=context, followers=group, behind=behind)
    assert build_digest([past, alarm("d", "load", "opened")]).details[-1].endswith(f". Related: {ending}")


def test_digest_lists_its_messages_and_is_not_a_resolution_or_a_test():
    lines = (DigestItem("n1", "a", "a is down", ("opened",)), DigestItem("n2", "b", "b is over", ("resolve",)))
    digest = Message("d", "", ("resolve", "test"), "2 messages", None, {}, folded=lines)
    assert (digest.details, digest.is_end, digest.is_test) == (["- a is down", "- b is over"], False, False)
    assert Message("n", "", ("test",), "a test", None, {}).is_test
