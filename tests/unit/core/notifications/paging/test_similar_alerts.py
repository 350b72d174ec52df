"""The messages about a group of similar alerts whose members end or are muted at different times."""

from tests.unit.core.notifications.paging.site import ANY_STATE, HOUR, MINUTE, Site, rule

PODS = [{"id": "pods", "by": "field", "pattern": {"resource": "pod"}, "same": ["resource"]}]


def test_a_member_that_ended_during_an_outage_is_reported_apart_from_the_page_about_the_others():
    site = Site(rule(), grouping=PODS)
    with site.sender_down():
        for host in "abc":
            site.check(f"{host}/pod")
        site.wait(10 * MINUTE)
        site.end("c/pod")
    messages = {entry.kind: message for entry, message in site.take_pages()}
    page, report = messages["page"].alert, messages["past"]
    assert {page["component"], *(other["component"] for other in page["behind"])} == {"a", "b"}
    assert report.subject.startswith("Was CRITICAL for 10m: c pod")


def test_the_end_of_a_mute_on_a_milder_member_is_not_attributed_to_the_worst_one():
    site = Site(rule(pattern=ANY_STATE), grouping=PODS)
    site.check("a/pod", 2)
    site.check("b/pod", 1)
    site.wait(MINUTE)
    site.act("ack", "b/pod")
    site.take_pages(10 * MINUTE)
    site.act("ackremove", "b/pod")
    [(_, page)] = site.take_pages()
    assert page.alert["component"] == "a"
    assert page.content.reason == "Since the last message, 1 alert fired or got worse."


def test_a_snoozed_similar_alert_holds_back_the_resolution_because_it_has_not_recovered():
    site = Site(rule(), grouping=PODS)
    assert site.check("a/pod") + site.wait(4 * MINUTE) == ["a/pod opened > pager"]
    site.check("b/pod")
    site.act("snooze", "b/pod", duration=HOUR)
    assert site.end("a/pod") + site.wait(30 * MINUTE) == []
    assert site.end("b/pod") + site.wait(MINUTE) == ["a/pod resolve > pager"]


def test_the_resolution_of_a_member_does_not_count_its_former_follower_that_still_fails():
    switches = [{"id": "switches", "by": "field", "pattern": {"team": "web"}, "same": ["team"]}]
    site = Site(rule(), grouping=switches, tracking={"pager"})
    site.check("sw1", team="web")
    site.check(parent="sw1")
    assert site.wait(MINUTE) == ["sw1 opened > pager"]
    site.check("sw2", team="web")
    site.check("sw1", 0)
    assert sorted(site.wait(10 * MINUTE)) == ["a opened > pager", "sw1 resolve > pager", "sw2 opened > pager"]
    [resolution] = [message for entry, message in site.messages if entry.kind == "resolution"]
    assert (resolution.subject, resolution.content.items) == ("Resolved: sw1", ())
