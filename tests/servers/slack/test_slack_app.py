"""The Slack app on a real site, with Slack's SDK and a mock workspace."""

import json
import os
import signal
import uuid
from contextlib import ExitStack, closing

import pytest

from canopsis.api.slack.listener import LEASE
from canopsis.ops.support import deliveries
from canopsis.store import alarms, notifications
from canopsis.store.coordination import leases
from canopsis.store.slack import accounts, threads
from tests.console.console_site import CHAIN_WITH_SENDER, ENGINES, check, serving
from tests.support.servers import eventually, start_engine
from tests.support.slack import APP_TOKEN, BOT_TOKEN, Workspace, actions_of, mentions_in, not_ok
from tests.support.web import PASSWORD, Web, write_files

pytestmark = pytest.mark.long

ALICE, BOB = "UALICE", "UBOB"
BUTTONS = ["ack", "snooze", "escalate", "resolve"]


@pytest.fixture(scope="module")
def slack():
    with closing(Workspace()) as workspace:
        yield workspace


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool, slack):
    """Alice is on call. She and Bob have linked their accounts."""
    with serving(tmp_path_factory.mktemp("slack"), server_pool) as site, ExitStack() as stack:
        write_files(site.web.prefix, site.broker, site.database, {"amqp2engines.conf": CHAIN_WITH_SENDER})

        prefix = site.web.prefix

        def start(name):
            engine = start_engine(prefix, name)
            stack.callback(engine.wait, 60)
            stack.callback(engine.terminate)
            return engine

        site.start_engine, site.engines = start, {name: start(name) for name in (*ENGINES, "sender")}
        eventually(lambda: len(call(site, "GET", "status")[0]["partitions"]) == 2)
        call(site, "PUT", "slack-settings/default", slack.settings)
        call(site, "PUT", "notification-settings/default", {"console_url": site.url})
        for name, slack_id, role in (("alice", ALICE, "operator"), ("bob", BOB, "admin")):
            call(site, "PUT", f"receivers/{name}-pager", {"notifier": "log", "per_minute": 1000})
            call(
                site, "PUT", f"contacts/{name}", {"name": name.title(), "user": f"some-{role}", "to": [f"{name}-pager"]}
            )
            call(site, "POST", "me/slack", {"code": slack.request_link_code(slack_id)}, role)
        call(site, "PUT", "rotas/ops", {"members": ["alice"], "start": "2020-01-06T09:00", "timezone": "UTC"})
        yield site


def call(site, method, path, body=None, role="admin"):
    response = site.web.call(method, f"/api/v1/{path}", role, body)
    assert response.status < 300, response.data
    return response.json["data"]


class Problem:
    """A host with its own receiver for #ops, and its own rule. All three have the same name."""

    def __init__(self, site, slack):
        self.site, self.slack, self.name = site, slack, f"db{uuid.uuid4().hex[:6]}"
        self.set_receiver()
        self.set_rule(escalate=[{"after": "1h", "to": [self.name, "contact:bob"]}])

    def set_receiver(self, per_minute=100, **settings):
        receiver = {"notifier": "slack_app", "settings": {"channel": "#ops"} | settings, "per_minute": per_minute}
        call(self.site, "PUT", f"receivers/{self.name}", receiver)

    def set_rule(self, **fields):
        rule = {"pattern": {"component": self.name}, "to": [self.name, "rota:ops"]} | fields
        call(self.site, "PUT", f"notification-rules/{self.name}", rule)

    def fail(self, state=2, **fields):
        """Report a failure, and return its message. Later edits change the returned dict."""
        count = len(self.posts)
        self.site.send(check(self.name, state, **fields))
        return self.slack.messages[self.wait_for_post(count)["ts"]]

    @property
    def posts(self):
        return [post for post in self.slack.posts if self.name in post["text"]]

    def wait_for_post(self, index):
        eventually(lambda: len(self.posts) > index)
        return self.posts[index]

    def wait_for_notification(self, **condition):
        outbox, condition = self.site.db[notifications.COLLECTION], {"rule": self.name} | condition
        eventually(lambda: outbox.find_one(condition))
        return outbox.find_one(condition)

    @property
    def alarm(self):
        return self.site.db[alarms.COLLECTION].find_one({"component": self.name})

    def act(self, action, **body):
        call(self.site, "POST", f"alarms/{self.alarm['_id']}/{action}", body)

    def list_actions(self):
        """Return the actions on the alarm, once every event that is already queued has been applied."""
        marker = uuid.uuid4().hex
        self.act("comment", message=marker)
        eventually(lambda: self.alarm["steps"][-1]["message"] == marker)
        [alarm] = call(self.site, "GET", f"alarms/{self.alarm['_id']}")
        return [step["type"] for step in alarm["steps"] if step["type"] in BUTTONS]


@pytest.fixture
def problem(site, slack):
    return Problem(site, slack)


def add_linked_user(site, slack, name, **fields):
    call(site, "PUT", f"users/{name}", {"password": PASSWORD, "roles": ["operator"]} | fields)
    slack_id = f"U{name.upper()}"
    assert accounts.link(site.db, user=name, code=slack.request_link_code(slack_id), now=0)
    return slack_id


def test_one_message_shows_the_state_and_each_button_acts_as_the_linked_user(site, slack, problem):
    message = problem.fail()
    assert (mentions_in(message), actions_of(message)) == ({f"@{ALICE}"}, BUTTONS)
    assert "/ack/" not in json.dumps(message)

    assert "Bob" in slack.click(ALICE, message, "escalate")
    step = problem.wait_for_post(1)
    assert (mentions_in(step), step["reply_broadcast"]) == ({f"@{BOB}"}, True)

    assert slack.click(BOB, step, "ack") == "Acknowledged by Bob."
    eventually(lambda: "acknowledged by Bob" in message["text"])
    assert actions_of(message) == ["escalate", "resolve"]
    update = problem.wait_for_post(2)
    assert (mentions_in(update), update["reply_broadcast"]) == (set(), False)
    assert slack.click(ALICE, step, "ack") == "Bob has already acknowledged this alarm."

    slack.click(ALICE, message, "resolve")
    eventually(lambda: "Resolved" in message["text"] and "Resolved" in problem.posts[-1]["text"])
    assert actions_of(message) == []
    assert {post["thread_ts"] for post in problem.posts[1:]} == {message["ts"]}
    entries = [entry for entry in call(site, "GET", "audit") if problem.alarm["_id"] in json.dumps(entry)]
    assert [(entry["user"], entry["via"], entry["status"]) for entry in reversed(entries)] == [
        ("some-operator", "slack", 202),
        ("some-admin", "slack", 200),
        ("some-operator", "slack", 409),
        ("some-operator", "slack", 202),
    ]


def test_a_snooze_lasts_for_the_chosen_time(slack, problem):
    message = problem.fail()
    slack.click(ALICE, message, "snooze", "4 h")
    eventually(lambda: "snoozed until" in message["text"])
    assert problem.alarm["snooze"]["until"] - problem.alarm["snooze"]["t"] == pytest.approx(4 * 3600, abs=60)


def test_a_reminder_is_a_new_post_that_mentions_the_person_on_call(problem):
    problem.set_rule(repeat="1m")
    message = problem.fail()
    eventually(lambda: len(problem.posts) > 1, 180)
    problem.act("resolve")
    reminder = problem.posts[1]
    assert "reminder" in reminder["text"]
    assert (mentions_in(reminder), reminder["thread_ts"], reminder["reply_broadcast"]) == (
        {f"@{ALICE}"},
        message["ts"],
        True,
    )


def test_the_text_of_an_alarm_mentions_nobody(problem):
    words = "<!channel> <@UBOB> <!subteam^S1> @here"
    problem.set_receiver(on_call=["rota:ops"])
    problem.set_rule(to=[problem.name])
    message = problem.fail(resource="<!here>", output=words, long_output=words * 200)
    problem.act("ack", message=words)
    eventually(lambda: "acknowledged" in message["text"] and len(problem.posts) == 2)
    assert [mentions_in(post) for post in (*problem.posts, message)] == [{f"@{ALICE}"}, set(), set()]
    assert all(post["blocks"] and "@here" not in post["text"] for post in (*problem.posts, message))


def test_people_without_a_link_the_right_or_the_scope_change_nothing(site, slack, problem):
    call(site, "PUT", "roles/web", {"rights": ["alarms:read", "alarms:act"], "perimeter": ["web*"]})
    replies = {
        "USTRANGER": "Link my Slack account",
        add_linked_user(site, slack, "viewer", roles=["reader"]): "not allowed",
        add_linked_user(site, slack, "webteam", roles=["web"]): "not allowed",
        add_linked_user(site, slack, "paused", enabled=False): "is disabled",
        add_linked_user(site, slack, "reused"): "not linked",
    }
    call(site, "DELETE", "users/reused")
    call(site, "PUT", "users/reused", {"password": PASSWORD, "roles": ["admin"]})
    message = problem.fail()
    for slack_id, reply in replies.items():
        for action in BUTTONS:
            assert reply in slack.click(slack_id, message, action, "1 h" if action == "snooze" else None)
    assert problem.list_actions() == []


def test_a_link_code_works_once_and_expires(site):
    code = accounts.issue_code(site.db, slack_id="UCAROL", slack_name="carol", now=3e9)
    assert not accounts.link(site.db, user="carol", code=code, now=3e9 + 901)
    assert accounts.link(site.db, user="carol", code=f" {code.lower()} ", now=3e9 + 899)
    assert site.web.call("POST", "/api/v1/me/slack", "operator", {"code": code}).status == 400
    assert code not in json.dumps(call(site, "GET", "audit"))


def test_a_key_with_fewer_rights_than_its_user_cannot_link_an_account(site, slack):
    [key] = call(site, "POST", "me/keys", {"id": "limited", "role": "operator"})
    body, headers = {"code": slack.request_link_code("USCRIPT")}, {"X-Canopsis-Authkey": key["authkey"]}
    assert site.web.call("POST", "/api/v1/me/slack", None, body, headers=headers).status == 403


@pytest.mark.usefixtures("site")
def test_the_command_shows_who_is_on_call_only_to_linked_users(slack):
    assert slack.type_command(BOB) == slack.type_command(BOB, "OPS") == "ops: Alice."
    assert slack.type_command(BOB, "dba").startswith("No rota matches dba.")
    assert "Alice" not in slack.type_command("USTRANGER")


def test_a_ladder_skips_direct_messages_until_the_account_is_linked(site, slack, problem):
    call(site, "PUT", "users/dave", {"password": PASSWORD, "roles": ["operator"]})
    channels = [{"to": "slack:dave"}, {"to": "bob-pager", "after": "1h"}]
    call(site, "PUT", "contacts/dave", {"to": ["bob-pager"], "channels": channels})
    problem.set_rule(to=["contact:dave"])
    site.send(check(problem.name, 2))
    assert "not linked" in problem.wait_for_notification(receiver="slack:dave", state="failed")["reason"]
    problem.wait_for_notification(receiver="bob-pager", state="sent")

    dave, second = add_linked_user(site, slack, "dave"), Problem(site, slack)
    second.set_rule(to=["contact:dave"], escalate=[{"after": "1h", "to": ["contact:alice"]}])
    message = second.fail()
    assert message["channel"] == "DDAVE"
    slack.click(dave, message, "ack")
    eventually(lambda: "acknowledged by dave" in message["text"])
    assert site.db[notifications.COLLECTION].distinct("receiver", {"rule": second.name}) == ["slack:dave"]


def test_the_receipt_reports_a_page_that_mentions_nobody(problem):
    problem.set_receiver(on_call=["rota:missing"])
    problem.set_rule(to=[problem.name])
    problem.fail()
    assert "mentions nobody" in problem.wait_for_notification(state="sent")["receipt"]


def test_a_page_to_the_channel_alone_mentions_the_team_of_the_alarm(site, problem):
    call(site, "PUT", "teams/dba", {"members": ["alice", "bob"], "rota": "ops"})
    problem.set_rule(to=[problem.name])
    assert mentions_in(problem.fail(alert_fingerprint="disk", alert_team="dba")) == {f"@{ALICE}"}


def test_a_channel_does_not_stand_in_for_a_person(site, problem):
    call(site, "PUT", "contacts/erin", {"to": ["alice-pager"]})
    problem.set_rule(to=[problem.name, "slack:erin"], escalate=[{"after": "1h", "to": ["contact:bob"]}])
    problem.fail()
    problem.wait_for_notification(receiver="bob-pager", state="sent")


def test_a_rejected_page_brings_the_next_step_forward(site, problem):
    problem.set_receiver(channel="#sales")
    problem.set_rule(to=[problem.name], escalate=[{"after": "1h", "to": ["contact:bob"]}])
    site.send(check(problem.name, 2))
    assert "/invite @Canopsis" in problem.wait_for_notification(state="failed")["reason"]
    problem.wait_for_notification(receiver="bob-pager", state="sent")


def test_a_page_and_an_edit_are_retried_after_429(slack, problem):
    slack.failures = {
        method: [not_ok("ratelimited", 429, {"Retry-After": "1"})] for method in ("chat.postMessage", "chat.update")
    }
    message = problem.fail()
    assert problem.wait_for_notification(receiver=problem.name, state="sent")["attempts"] == 2
    assert len(problem.posts) == 1
    problem.act("ack")
    eventually(lambda: "acknowledged" in message["text"])
    assert not any(slack.failures.values())


@pytest.mark.parametrize("cause", ["deleted", "locked"])
def test_a_page_starts_a_new_thread_if_the_old_one_is_unusable(slack, problem, cause):
    first = problem.fail()
    if cause == "deleted":
        del slack.messages[first["ts"]]
    else:
        slack.failures["chat.postMessage"] = [not_ok("restricted_action_thread_locked")]
    problem.act("escalate")
    second = slack.messages[problem.wait_for_post(1)["ts"]]
    assert ("thread_ts" in second, mentions_in(second)) == (False, {f"@{BOB}"})
    slack.click(BOB, second, "ack")
    assert problem.wait_for_post(2)["thread_ts"] == second["ts"]
    eventually(lambda: "acknowledged" in second["text"])


def test_changes_that_the_rule_does_not_report_are_shown_until_the_message_is_deleted(site, slack, problem):
    problem.set_rule(on=["opened"])
    message = problem.fail()
    site.send(check(problem.name, 1))
    eventually(lambda: "WARNING" in message["text"])
    del slack.messages[message["ts"]]
    problem.act("cancel")
    eventually(lambda: not site.db[threads.COLLECTION].find_one({"ts": message["ts"]}))


def test_the_button_of_a_digest_acknowledges_its_alarms(site, slack, problem):
    problem.set_receiver(per_minute=2, on_call=["rota:ops"])
    problem.set_rule(to=[problem.name])
    site.send(*(check(problem.name, 2, f"disk{number}") for number in range(4)))
    digest = problem.wait_for_post(0)
    assert (mentions_in(digest), actions_of(digest)) == ({f"@{ALICE}"}, ["ack", "snooze"])
    slack.click(ALICE, digest, "ack")
    acknowledged = {"component": problem.name, "ack.author": "some-operator"}
    eventually(lambda: site.db[alarms.COLLECTION].count_documents(acknowledged) == 4)
    problem.wait_for_post(1)


def test_the_buttons_the_state_and_the_replies_are_in_the_language_of_the_app(site, slack, problem):
    def reconnect_with(settings):
        [connection] = slack.sockets
        call(site, "PUT", "slack-settings/default", settings)
        eventually(lambda: slack.sockets and connection not in slack.sockets)

    reconnect_with(slack.settings | {"language": "fr"})
    try:
        message = problem.fail()
        assert "Acquitter" in json.dumps(message)
        assert slack.click(ALICE, message, "ack") == "Acquittée par Alice."
        eventually(lambda: "CRITIQUE, acquittée par Alice" in message["text"])
        assert "Aucun planning" in slack.type_command(ALICE, "sales")
    finally:
        reconnect_with(slack.settings)


def test_the_doctor_reports_a_dead_socket_until_it_is_open_again(site, slack, monkeypatch):
    monkeypatch.setattr(deliveries, "SLACK_CONNECT_SECONDS", 0)

    def find_problems():
        return [problem.what for problem in deliveries.check_slack(site.db)]

    eventually(lambda: slack.sockets and not find_problems())
    with monkeypatch.context() as firewall:
        firewall.setattr(slack, "allows_sockets", False)
        slack.sockets[0].drop()
        eventually(find_problems, 30)
    eventually(lambda: not find_problems())


def test_a_repeated_envelope_counts_once_also_after_the_socket_is_dropped_or_refreshed(slack, problem):
    message = problem.fail()
    envelope = slack.build_click(ALICE, message, "escalate")
    slack.send_click(envelope)
    slack.send(envelope)

    [dropped] = slack.sockets
    dropped.drop()
    eventually(lambda: slack.sockets and dropped not in slack.sockets)
    slack.send(envelope)

    [refreshed] = slack.sockets
    refreshed.send_json({"type": "disconnect", "reason": "refresh_requested"})
    eventually(lambda: slack.sockets and refreshed not in slack.sockets)
    slack.send(envelope | {"envelope_id": "another"})
    slack.click(ALICE, message, "ack")
    assert problem.list_actions() == ["escalate", "ack"]


def test_another_host_takes_over_the_connection_and_the_thread(site, slack, problem, tmp_path):
    message = problem.fail(1)
    envelope = slack.build_click(ALICE, message, "escalate")
    slack.send_click(envelope)
    problem.wait_for_post(1)
    eventually(lambda: not site.db[notifications.COLLECTION].find_one({"rule": problem.name, "state": "waiting"}))

    first_host = site.web
    with Web(tmp_path).running(site.broker, site.database) as second_host:
        site.web = second_host
        [connection] = slack.sockets
        holder = site.db[leases.COLLECTION].find_one({"_id": LEASE})["holder"]
        os.kill(int(holder.rpartition(":")[2]), signal.SIGKILL)
        site.engines["sender"].kill()
        first_host.stop()
        try:
            site.send(check(problem.name, 2))
            site.start_engine("sender")
            page = problem.wait_for_post(2)
            assert ("CRITICAL" in page["text"], page["thread_ts"]) == (True, message["ts"])

            eventually(lambda: slack.sockets and connection not in slack.sockets)
            slack.send(envelope)
            slack.click(ALICE, page, "ack")
            eventually(lambda: "acknowledged" in message["text"])
            assert (problem.list_actions(), len(slack.sockets)) == (["escalate", "ack"], 1)
        finally:
            site.web = first_host
            first_host.start(site.broker, site.database)


@pytest.mark.usefixtures("problem")
def test_tokens_are_never_shown_and_stay_while_a_receiver_needs_them(site, slack):
    path = "/api/v1/slack-settings/default"
    swapped = site.web.call("PUT", path, body=slack.settings | {"bot_token": APP_TOKEN})
    assert (swapped.status, site.web.call("DELETE", path).status) == (400, 400)
    shown = [
        swapped.data,
        *(site.web.call("GET", f"/api/v1/{name}").data for name in ("slack-settings", "audit", "config")),
    ]
    assert not any(token.encode() in body for token in (APP_TOKEN, BOT_TOKEN) for body in shown)
