"""Chat and paging notifiers, against fake servers that enforce the documented protocols."""

from dataclasses import replace

import pytest

from canopsis.core.notifications.messages.context import MessageContext, PageRequest
from canopsis.core.notifications.recipients.receiver import Receiver
from canopsis.core.watchdog.findings import SITE
from canopsis.core.watchdog.messages import outage_message
from canopsis.core.watchdog.outages import Outage
from canopsis.notifiers.notifier import MASK, notifier_of
from canopsis.notifiers.paging import jsm
from tests.support.messages import (
    ACK_LINK,
    END,
    GROUP,
    LINK,
    LONG,
    MARKED,
    PAGE,
    PROBLEM,
    RUNBOOK,
    SORTS,
    TEST,
    failure,
    message,
    send,
    shift_notice,
)
from tests.support.services import (
    KEY,
    Discord,
    GoogleChat,
    Jsm,
    Mattermost,
    PagerDuty,
    ScriptedResponse,
    Slack,
    Teams,
    Telegram,
    serving,
)

SERVICES = {"slack": Slack, "mattermost": Mattermost, "teams": Teams, "telegram": Telegram}
SERVICES |= {"discord": Discord, "google_chat": GoogleChat}
SERVICES |= {"pagerduty": PagerDuty, "jsm": Jsm}
PAGERS = ("pagerduty", "jsm")
ACK = {"author": "alice"}


@pytest.fixture
def service(kind):
    with serving(SERVICES[kind]()) as service:
        yield service


def of(*kinds: str):
    return pytest.mark.parametrize("kind", kinds or SERVICES)


@of()
def test_each_message_type_is_displayed_with_its_link(kind, service):
    for sort, (sent, wanted) in SORTS.items():
        if kind not in PAGERS or sort not in ("digest", "end"):
            service.seen, service.links = [], []
            assert KEY not in send(kind, sent, service.settings())
            assert [phrase for phrase in wanted if phrase not in service.shown] == [], sort
            assert [link.replace("%28", "(").replace("%29", ")") for link in service.links] == [LINK][: len(sent.link)]


@of()
def test_a_watchdog_outage_report_is_displayed_with_its_details(kind, service):
    outage = Outage(key=SITE, began_at=0.0, details=["mongodb does not answer"])
    send(kind, outage_message(outage, host="h1", destination=kind, now=120.0), service.settings())
    assert "Canopsis is down" in service.shown
    assert "mongodb does not answer" in service.shown
    outage.has_ended, outage.recovered_at = True, 180.0
    send(kind, outage_message(outage, host="h1", destination=kind, now=210.0), service.settings())


@pytest.mark.long
@of()
def test_a_long_message_is_truncated_to_the_limit_of_the_service(kind, service):
    for name, sent in LONG.items():
        service.seen = []
        send(kind, sent, service.settings())
        assert "begin" in service.shown, name


@of()
def test_markup_and_mentions_in_alarm_output_are_escaped(kind, service):
    send(kind, MARKED, service.settings())
    assert (service.mentions, len(service.links)) == ([], 1)
    assert "<b>1 < 2</b> & [pay](https://evil.example)" in service.shown


@pytest.mark.parametrize(
    ("kind", "mention"),
    [
        ("slack", "<!here>"),
        ("mattermost", "@here"),
        ("discord", "@here"),
        ("discord", "<@&42>"),
        ("google_chat", "<users/all>"),
    ],
)
def test_a_receiver_mentions_people_for_a_problem_and_not_for_an_update(kind, service, mention):
    for sent in (PROBLEM, message("ack", ack=ACK), END):
        send(kind, sent, service.settings() | {"mention": mention})
    assert service.mentions == [mention.strip("<>")]


@of()
def test_a_wrong_secret_fails_and_is_not_shown(kind, service):
    wrong = {name: str(value).replace(KEY, KEY.lower()) for name, value in service.settings().items()}
    # Mattermost's response to an unknown webhook is also its response to a database failure.
    assert failure(kind, PROBLEM, wrong).again is (kind == "mattermost")
    service.script = [ScriptedResponse(404, f"Cannot POST /hooks/{KEY}")]
    said = str(failure(kind, PROBLEM, service.settings()))
    assert (KEY in said, MASK in said) == (False, True)
    assert KEY not in str(notifier_of(kind).shown(service.settings()))


@of()
def test_an_unconfirmed_delivery_is_retried(kind, service):
    service.script = [
        ScriptedResponse(429, "slow down", {"Retry-After": "30"}),
        ScriptedResponse(503),
        ScriptedResponse(200, "<html>Log in</html>"),
    ]
    errors = [failure(kind, PROBLEM, service.settings()) for _ in range(3)]
    assert [(error.again, error.after) for error in errors] == [(True, 30), (True, 0), (True, 0)]
    assert "check url" in str(errors[2])


@pytest.mark.parametrize(
    ("kind", "status", "said", "again", "after"),
    [
        ("telegram", 429, {"ok": False, "error_code": 429, "parameters": {"retry_after": 41}}, True, 41),
        ("telegram", 200, {"ok": False, "error_code": 403, "description": "bot was kicked"}, False, 0),
        ("slack", 200, {"ok": False, "error": "channel_not_found"}, False, 0),
        ("teams", 200, "Microsoft Teams endpoint returned HTTP error 429 with ContextId x", True, 0),
        ("pagerduty", 200, {"status": "throttle event"}, True, 0),
    ],
)
def test_an_error_in_the_response_body_fails_the_delivery(kind, service, status, said, again, after):
    service.script = [ScriptedResponse(status, said)]
    error = failure(kind, PROBLEM, service.settings())
    assert (error.again, error.after) == (again, after)


@of("slack", "teams", "telegram", "google_chat")
def test_a_page_has_acknowledge_runbook_and_console_buttons(kind, service):
    send(kind, PAGE, service.settings())
    assert service.buttons == {"Acknowledge": ACK_LINK, "Runbook": RUNBOOK, "Open in Canopsis": LINK}


@of("mattermost")
def test_mattermost_has_links_and_a_button_only_on_request(kind, service):
    send(kind, PAGE, service.settings())
    assert (service.links[:2], service.buttons) == ([ACK_LINK, RUNBOOK], {})
    send(kind, PAGE, service.settings() | {"ack_button": True})
    assert service.buttons == {"Acknowledge": ACK_LINK}


@of("slack", "mattermost", "teams", "telegram", "google_chat")
def test_a_page_whose_buttons_are_rejected_arrives_with_links(kind, service):
    service.script = [ScriptedResponse(400, "invalid button")]
    send(kind, PAGE, service.settings() | ({"ack_button": True} if kind == "mattermost" else {}))
    assert service.buttons == {}
    assert "CRITICAL sw1" in service.shown
    assert ACK_LINK in service.shown


@of("telegram")
def test_a_source_whose_host_name_has_no_dot_does_not_cost_a_telegram_page_its_buttons(kind, service):
    alerts = [{"fingerprint": "a", "connector": "alertmanager", "state": 2, "url": "http://prometheus:9090/graph"}]
    send(kind, replace(PAGE, alert={**PAGE.alert, "alerts": alerts}), service.settings())
    assert service.buttons["Acknowledge"] == ACK_LINK
    assert "Source: http://prometheus:9090/graph" in service.shown


@of("telegram")
def test_telegram_delivers_a_page_whose_console_host_name_has_no_dot(kind, service):
    send(kind, replace(LONG["emoji"], ack_link="http://canopsis:8082/ack/t0ken"), service.settings())
    assert "Acknowledge: http://canopsis:8082/ack/t0ken" in service.shown


@of("mattermost")
@pytest.mark.parametrize(
    ("status", "error", "again"),
    [(400, "invalid", True), (403, "user", True), (400, "general", True), (403, "channel_locked", False)],
)
def test_a_possible_mattermost_database_failure_is_retried(kind, service, status, error, again):
    service.script = [ScriptedResponse(status, {"id": f"web.incoming_webhook.{error}.app_error"})]
    assert failure(kind, PROBLEM, service.settings()).again is again


@of("mattermost")
def test_mattermost_makes_no_link_of_text_in_angle_brackets(kind, service):
    send(kind, message(output="usage: check <up|down>", long_output="mode <a|b>"), service.settings())
    assert "](a)" not in service.shown
    assert "usage: check <up|down>" in service.shown
    assert "mode <a\N{DIVIDES}b>" in service.shown


@of("telegram")
def test_alarm_text_echoed_in_the_response_is_not_mistaken_for_an_error(kind, service):
    assert send(kind, message(output="returned HTTP error 500"), service.settings()) == "sent as message 1"


@pytest.mark.parametrize(
    ("kind", "good", "bad"),
    [("telegram", {"topic": 7}, {"topic": 8}), ("mattermost", {"channel": "ops"}, {"channel": "x"})],
)
def test_a_receiver_can_select_its_channel_and_an_invalid_one_fails_permanently(kind, service, good, bad):
    send(kind, PROBLEM, service.settings() | good)
    assert failure(kind, PROBLEM, service.settings() | bad).again is False


@of(*PAGERS)
def test_duplicate_messages_update_a_single_pager_alert(kind, service):
    story = [
        (PROBLEM, "open"),
        (message("reminder"), "open"),
        (message("ack", "ackremove"), "open"),
        (message("ack", ack=ACK), "acknowledged"),
        (message("statedec", state=0), "acknowledged"),
        (END, "closed"),
    ]
    for sent, status in story:
        for _ in range(2):
            send(kind, sent, service.settings())
        assert [alert[:2] for alert in service.alerts] == [["a1", status]]
    assert notifier_of(kind).tracks


@of(*PAGERS)
def test_a_recovery_opens_no_pager_alert(kind, service):
    assert send(kind, message("statedec", state=0), service.settings()).startswith("nothing to page")
    send(kind, message("ack", ack=ACK), service.settings())
    assert service.alerts == []
    send(kind, message("opened", "ack", ack=ACK), service.settings())
    assert [alert[1] for alert in service.alerts] == ["acknowledged"]


@pytest.mark.parametrize(
    ("kind", "wanted"),
    [("pagerduty", ["warning", "critical", "error", "critical", "info"]), ("jsm", ["P3", "P1", "P2", "P1", "P5"])],
)
def test_urgency_follows_the_worst_state_of_a_group_and_a_test_alert_is_closed(kind, service, wanted):
    sent = [*(message(state=state) for state in (1, 2, 3)), message(state=3, followers=GROUP), TEST]
    for place, notification in enumerate(sent):
        send(kind, replace(notification, alert={**notification.alert, "alarm_id": f"a{place}"}), service.settings())
    assert [alert[2] for alert in service.alerts] == wanted
    assert [alert[1] for alert in service.alerts] == ["open"] * 4 + ["closed"]


@pytest.mark.parametrize(("kind", "urgency"), [("pagerduty", "critical"), ("jsm", "P1")])
@pytest.mark.parametrize("happened", ["stateinc", "opened"], ids=["same rule", "second rule"])
def test_a_warning_that_turns_critical_raises_the_urgency_of_its_alert(kind, service, urgency, happened):
    send(kind, message(state=1), service.settings())
    send(kind, message(happened, state=2), service.settings())
    assert service.live_alerts == [["a1", "open", urgency]]


def page_for(occasion, happened="reminder", request=None, **alarm):
    return replace(message(happened, **alarm), context=MessageContext(occasion=occasion, request=request))


BY_HAND = PageRequest(kind="page", to=("pager",), author="ann", note="", at=0.0)


@of(*PAGERS)
@pytest.mark.parametrize(
    ("sent", "status"),
    [
        pytest.param(page_for("worse", "stateinc"), "open", id="worse"),
        pytest.param(page_for("resumed"), "open", id="a mute has ended"),
        pytest.param(page_for("new_followers", ack=ACK), "open", id="a follower joins an acknowledged cause"),
        pytest.param(page_for("problem", "page", BY_HAND, ack=ACK), "open", id="a page by hand"),
        pytest.param(page_for("reminder"), "acknowledged", id="reminder"),
        pytest.param(page_for("escalation", "escalation"), "acknowledged", id="next step"),
        pytest.param(message("stateinc", ack=ACK), "acknowledged", id="acknowledged until it is OK"),
    ],
)
def test_only_new_evidence_ends_an_acknowledgement_in_the_paging_service(kind, service, sent, status):
    send(kind, message(state=1), service.settings())
    service.act("a1", "acknowledged")
    send(kind, sent, service.settings())
    assert [alert[:2] for alert in service.live_alerts] == [["a1", status]]


@of("jsm")
def test_a_new_alert_ends_an_acknowledgement_in_jsm_if_the_key_may_do_that(kind, service):
    send(kind, message(state=1), service.settings())
    service.act("a1", "acknowledged")
    service.script = [None, ScriptedResponse(403)]
    assert "not unacknowledged: 403" in send(kind, page_for("new_alerts", state=1), service.settings())
    send(kind, page_for("new_alerts", state=1), service.settings())
    assert service.alerts == [["a1", "open", "P3"]]


@of("jsm")
def test_jsm_raises_the_priority_for_an_unknown_state_and_does_not_lower_it(kind, service):
    story = [
        message(state=1),
        replace(message("stateinc", state=3), context=MessageContext(occasion="worse")),
        message("statedec", state=2),
        message("stateinc", state=3),
        message("reminder", state=3),
        message("statedec", state=1),
    ]
    priorities = []
    for sent in story:
        send(kind, sent, service.settings())
        priorities.append(service.alerts[0][2])
    assert priorities == ["P3", "P2", "P1", "P1", "P1", "P1"]


@of("jsm")
def test_an_alert_that_jsm_discards_fails_but_an_unknown_outcome_does_not(kind, service, monkeypatch):
    monkeypatch.setattr(jsm, "STATUS_DELAYS", (0, 0))
    discarded = ScriptedResponse(200, {"data": {"success": False, "status": "Message can not be empty"}})
    service.script = [None, None, ScriptedResponse(404), discarded]
    error = failure(kind, PROBLEM, service.settings())
    assert (error.again, "Message can not be empty" in str(error)) == (False, True)
    for responses in ([ScriptedResponse(404), ScriptedResponse(404)], [ScriptedResponse(403)]):
        service.script = [None, None, *responses]
        assert send(kind, PROBLEM, service.settings()).startswith("open: 202")


@of("teams")
def test_a_teams_200_response_without_the_success_body_fails_the_delivery(kind, service):
    settings = {"url": f"{service.url}/webhookb2/a@b/IncomingWebhook/c/d"}
    service.script = [ScriptedResponse(200, "1"), ScriptedResponse(200, "Connector configuration not found")]
    assert send(kind, PROBLEM, settings) == "200 OK: 1"
    assert not failure(kind, PROBLEM, settings).again


@of("jsm")
def test_a_rejected_priority_update_fails_a_severity_increase_but_not_a_first_page(kind, service):
    service.script = [None, ScriptedResponse(503), None, ScriptedResponse(403), None, None, ScriptedResponse(403)]
    assert failure(kind, PROBLEM, service.settings()).again
    assert "the priority was not set to P1: 403" in send(kind, PROBLEM, service.settings())
    assert "the priority was not set to P1: 403" in str(failure(kind, message("stateinc"), service.settings()))


@of("jsm")
def test_markup_in_a_jsm_title_stays_text(kind, service):
    send(kind, replace(PROBLEM, subject="<img src=x> R&D"), service.settings())
    assert service.seen[0] == "<img src=x> R&D"


@of("slack", "mattermost", "teams", "telegram", "discord", "google_chat")
def test_a_shift_notice_is_displayed(kind, service):
    send(kind, shift_notice(), service.settings())
    assert "Bob is now on call for ops" in service.shown
    assert "Before: Ann" in service.shown


@pytest.mark.parametrize(("kind", "mention"), [("discord", "@here"), ("discord", "<@7>"), ("google_chat", "<users/7>")])
def test_an_alarm_adds_no_mention_to_that_of_the_receiver(kind, service, mention):
    text = "x@everyone <@7> <@&8> ` <users/all>"
    send(kind, message(component=text, output=text), service.settings() | {"mention": mention})
    assert service.mentions == [mention.strip("<>")]


@of("discord")
def test_discord_posts_to_the_thread_in_its_url_with_the_links_of_a_page(kind, service):
    url = service.settings()["url"]
    assert send(kind, PAGE, {"url": f"{url}?thread_id=7&wait=false"}) == "sent as message 1300"
    assert service.links[:2] == [ACK_LINK, RUNBOOK]
    assert not failure(kind, PAGE, {"url": f"{url}?thread_id=8"}).again


@pytest.mark.parametrize("kind", ["discord", "google_chat"])
def test_a_chat_room_does_not_count_as_a_pager(kind):
    receiver = Receiver(id="room", notifier=kind)
    assert (receiver.is_pager, receiver.is_of_unknown_kind) == (False, False)


@of("slack", "mattermost", "teams", "telegram", "discord", "google_chat")
def test_a_page_links_to_the_dashboard_of_its_alert(kind, service):
    dashboard = "https://grafana.example.org/d/net"
    alerts = [{"fingerprint": "a", "connector": "grafana", "state": 2, "annotations": [f"dashboard={dashboard}"]}]
    send(kind, message(alerts=alerts), service.settings())
    assert dashboard in service.links


@of("discord", "google_chat")
def test_the_longest_links_leave_room_for_the_text(kind, service):
    url = "https://example.org/" + "🔥" * 900
    alert = {"fingerprint": "a", "state": 2, "url": url, "annotations": [f"dashboard={url}", f"runbook={url}"]}
    sent = replace(LONG["emoji"], alert={**LONG["emoji"].alert, "alerts": [alert]}, ack_link=ACK_LINK)
    send(kind, sent, service.settings())
    assert (ACK_LINK in service.links, "begin" in service.shown) == (True, True)


@of("telegram")
def test_a_telegram_group_that_has_become_a_supergroup_still_gets_its_page(kind, service):
    assert "supergroup -100123" in send(kind, PAGE, service.settings() | {"chat": -123})
    assert service.buttons["Acknowledge"] == ACK_LINK
