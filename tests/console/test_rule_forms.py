"""Rule forms show the fields of each rule kind, and preserve all values on save."""

import re

import pytest
from playwright.sync_api import expect

from canopsis.store import rules
from tests.console.browser import PHONE, visiting
from tests.console.console_site import check
from tests.support.servers import HOST, eventually, free_port

FILTERS, NOTIFICATIONS = "/api/v1/event-filters", "/api/v1/notification-rules"

PATTERNS = [
    {"component": {"$like": "par-*"}, "code": {"$word": "404"}},
    {"component": "web1", "state": {"$gte": 1, "$lt": 3}, "tags": {"$in": ["a", "b"]}, "resource": {"$exists": False}},
    {"output": {"$regex": "^DISK, "}, "n": 7, "text": "7", "is": True, "nothing": None, "event_type": {"$ne": "perf"}},
    {"$or": [{"component": "a"}, {"resource": {"$not": {"$regex": "b"}}}], "state": {"$in": [0, 2]}},
    {
        "output": {"$regex": "x", "$options": "i"},
        "tags": {"$all": ["a", "b"]},
        "resource": "",
        "component": {"$eq": "a"},
    },
    {"$and": [{"output": {"$regex": "a"}}, {"output": {"$regex": "b"}}], "x": {"$in": ["a, b", "c"]}, "y": {"$in": []}},
]
ACTIONS = [
    {"type": "set", "field": "infos.floor", "value": "3"},
    {"type": "set", "field": "a", "value": {"b": [None, 1.5, ""]}},
    {"type": "set", "field": "a", "value": None},
    {"type": "remove", "field": "long_output"},
    {"type": "tags", "add": ["two\nlines", "x"]},
    {"type": "lookup", "table": "hosts", "key": "{{ component }}", "fields": {"team": "infos.owner"}, "optional": True},
    {"type": "regex", "from": "output", "regex": "(?P<a>x)"},
]
RULES = [
    *({"id": f"p{place}", "type": "drop", "pattern": pattern} for place, pattern in enumerate(PATTERNS)),
    {"id": "all", "type": "enrich", "pattern": {"a": 1}, "actions": ACTIONS, "on_failure": "drop", "priority": 0},
    {"id": "moves", "type": "change_entity", "pattern": {"a": 1}, "resource": "", "component": " {{ a }}\t"},
    {
        "id": "when",
        "type": "drop",
        "pattern": {"a": 1},
        "enabled": False,
        "start": "2026-05-01T22:00:00Z",
        "stop": "2026-05-02T00:00:00.123456Z",
    },
    *(
        {"id": f"again{place}", "type": "drop", "pattern": {"a": 1}, "rrule": "FREQ=MONTHLY;BYDAY=-1SU"}
        # This local time occurs twice in Paris, and this is its second occurrence.
        | {"start": "2026-10-25T01:30:00Z", "stop": "2026-10-25T05:00:00Z"}
        | {"exceptions": ["2026-12-24/2027-01-02", "2027-01-31T02:30"], **zone}
        for place, zone in enumerate([{}, {"timezone": "Europe/Paris"}, {"timezone": "Factory"}])
    ),
]

UNTOUCHED = """async ([path, id]) => {
  const files = new URL(document.documentElement.dataset.files, document.baseURI);
  const [api, documents, rules, draft] = await Promise.all(
    ["base/api", "base/document", "lists/rules", "forms/draft"].map((name) => import(`${files}/${name}.js`)));
  const schema = await rules.formOf(path, documents.operation("PUT", `${path}/{rule_id}`).body);
  const rule = await api.getOne(`${path}/${id}`);
  return draft.valuesOf(schema, draft.draftsOf(schema, rule));
}"""
"""JavaScript that returns what the form would submit for an unedited rule."""


@pytest.mark.long
def test_saving_a_rule_through_its_form_preserves_every_field(admin, site):
    admin.open("screen=event-filters")
    expect(admin.page.get_by_role("button", name="New")).to_be_visible()
    assert site.web.call("PUT", "/api/v1/tables/hosts", body={"rows": {}}).status == 201
    for rule in RULES:
        path = f"{FILTERS}/{rule['id']}"
        assert site.web.call("PUT", path, body=rule).status == 201, rule
        before = site.web.get(path).json["data"][0]
        sent = admin.page.evaluate(UNTOUCHED, [FILTERS, rule["id"]])
        response = site.web.call("PUT", path, body=sent)
        assert response.status == 200, (response.data, sent)
        after = response.json["data"][0]
        own = before.keys() - {"rev", "updated"}
        assert {name: after.get(name) for name in own} == {name: before[name] for name in own}
        assert "rrule" not in rule or after.get("timezone", "UTC") == rule.get("timezone", "UTC")
        site.web.call("DELETE", path)
    site.web.call("DELETE", "/api/v1/tables/hosts")


def test_wildcard_and_word_conditions_appear_as_form_rows(admin, site):
    assert site.web.call("PUT", f"{FILTERS}/wild", body={"type": "drop", "pattern": PATTERNS[0]}).status == 201
    admin.open("screen=event-filters")
    admin.page.get_by_role("button", name="wild").click()
    admin.page.get_by_role("button", name="Edit").click()
    expect(admin.page.get_by_label("Comparison").locator("option:checked")).to_have_text(
        [re.compile("^matches"), re.compile("case$")]
    )
    admin.open("screen=event-filters")
    site.web.call("DELETE", f"{FILTERS}/wild")


@pytest.mark.long
def test_a_rule_is_made_tried_changed_and_deleted(admin, site):
    site.send(check("lab1", 2, output="too hot"))
    eventually(lambda: site.web.get("/api/v1/events?component=lab1").json["total"])
    page = admin.page
    admin.open("screen=event-filters")
    page.get_by_role("button", name="New").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_role("alert")).to_have_count(0)
    expect(dialog.get_by_label("Actions")).to_have_count(0)
    dialog.get_by_label("Id *").fill("lab")
    dialog.get_by_label("Field").select_option("component")
    dialog.get_by_label("Value").fill("lab1")
    dialog.get_by_role("button", name="Add a condition").click()
    dialog.get_by_label("Field").last.select_option("state")
    dialog.get_by_label("Value").last.select_option("critical")
    dialog.get_by_role("radio", name="enrich").check(force=True)
    dialog.get_by_role("button", name="Add", exact=True).click()
    actions = dialog.get_by_role("group", name="Actions")
    actions.get_by_label("Field *").fill("component")
    actions.get_by_label("Value *").fill("cellar")
    expect(actions.get_by_role("alert")).to_contain_text("change_entity")
    actions.get_by_label("Field *").fill("output")
    expect(dialog.get_by_role("alert")).to_have_count(0)
    dialog.get_by_role("button", name="Try").click()
    expect(dialog.get_by_role("row", name="Output")).to_have_text("Outputtoo hotcellar")
    admin.take_picture("form")
    assert admin.accessibility_violations() == []
    dialog.get_by_role("button", name="Save").click()
    page.get_by_role("button", name="lab").click()
    page.get_by_role("button", name="Edit").click()
    dialog.get_by_role("button", name="Edit as text").click()
    dialog.get_by_label("Conditions *").fill("component: lab1\n$or:\n  - state: 2\n  - output: NO")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog).to_have_count(0)
    rule = site.web.get(f"{FILTERS}/lab").json["data"][0]
    assert rule["pattern"] == {"component": "lab1", "$or": [{"state": 2}, {"output": "NO"}]}
    assert rule["actions"] == [{"type": "set", "field": "output", "value": "cellar"}]
    page.get_by_role("button", name="Delete").click()
    dialog.get_by_role("button", name="Confirm").click()
    expect(page.get_by_role("button", name="lab")).to_have_count(0)


@pytest.mark.long
def test_the_delay_rule_form_saves_a_night_schedule_in_another_time_zone(admin, site):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=delay-rules")
    page.get_by_role("button", name="New").click()
    dialog.get_by_label("Id *").fill("nights")
    expect(dialog.get_by_label("Field").locator("[value=team]")).to_have_count(1)
    dialog.get_by_label("Field").select_option(label="Another field…")
    dialog.get_by_label("Field").fill("infos.site")
    dialog.get_by_label("Value").fill("boston")
    dialog.get_by_label("Problem delay").fill("soon")
    expect(dialog.get_by_label("Start")).to_be_hidden()
    dialog.get_by_text("Apply only at certain times").click()
    dialog.get_by_label("Start").fill("2041-01-04T22:00")
    dialog.get_by_label("Stop").fill("2041-01-05T06:00")
    expect(dialog.get_by_label("Time zone")).to_have_value("Europe/Paris")
    dialog.get_by_label("Time zone").select_option("America/New_York")
    dialog.get_by_label("Repeat").select_option("Every week")
    dialog.get_by_label("Sat", exact=True).check(force=True)
    dialog.get_by_label("Last day").fill("2041-06-30")
    dialog.get_by_role("button", name="Skip days").click()
    dialog.get_by_label("Skipped day").fill("2041-02-01")
    admin.take_picture("schedule")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog.get_by_role("alert")).to_contain_text("soon")
    assert admin.accessibility_violations() == []
    dialog.get_by_label("Problem delay").fill("10m")
    dialog.get_by_role("button", name="Save").click()
    page.get_by_role("button", name="nights").click()
    page.get_by_role("button", name="Edit").click()
    expect(dialog.get_by_label("Start")).to_have_value("2041-01-04T22:00")
    rule = site.web.get("/api/v1/delay-rules/nights").json["data"][0]
    admin.leave_details()
    site.web.call("DELETE", "/api/v1/delay-rules/nights")
    assert (rule["problem_delay"], rule["exceptions"]) == ("10m", ["2041-02-01"])
    assert (rule["start"], rule["rrule"]) == ("2041-01-05T03:00:00Z", "FREQ=WEEKLY;BYDAY=FR,SA;UNTIL=20410630")


@pytest.mark.long
def test_a_heartbeat_shows_the_command_that_calls_it(admin, site):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=heartbeats")
    page.get_by_role("button", name="New").click()
    dialog.get_by_label("Id *").fill("nightly-dump")
    dialog.get_by_label("Every").fill("1d")
    admin.press("Enter")
    page.get_by_role("button", name="nightly-dump").click()
    expect(page.locator(".code")).to_contain_text(f":{site.web.port}/api/v1/heartbeats/nightly-dump")
    expect(page.locator(".drawer")).to_contain_text("Not called yet. A missed call opens an alarm: critical.")
    expect(page.locator(".state")).to_have_count(0)
    assert admin.accessibility_violations() == []
    admin.leave_details()
    site.web.call("DELETE", "/api/v1/heartbeats/nightly-dump")


@pytest.mark.long
def test_a_heartbeat_can_follow_a_cron_schedule_in_a_zone(admin, site):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    admin.open("screen=heartbeats")
    page.get_by_role("button", name="New").click()
    dialog.get_by_label("Id *").fill("invoices")
    dialog.get_by_label("Every").fill("1M")
    admin.press("Enter")
    expect(dialog.get_by_role("alert")).to_contain_text("1m for minutes, or days such as 30d")

    dialog.get_by_label("Every").fill("")
    expect(dialog.locator("[name=timezone]")).to_have_count(0)
    dialog.get_by_label("Cron schedule").fill("30 2 1 * *")
    dialog.locator("[name=timezone]").select_option("Europe/Paris")
    dialog.get_by_role("button", name="Save").click()
    expect(page.get_by_role("button", name="invoices")).to_be_visible()
    [saved] = site.web.get("/api/v1/heartbeats/invoices").json["data"]
    assert (saved["cron"], saved["timezone"]) == ("30 2 1 * *", "Europe/Paris")
    admin.leave_details()
    site.web.call("DELETE", "/api/v1/heartbeats/invoices")


@pytest.mark.long
@pytest.mark.parametrize("language", ["en", "fr"])
def test_the_notification_rule_form_shows_validation_errors(browser, site, session, language):
    words = {"en": ("New", "Save"), "fr": ("Nouveau", "Enregistrer")}[language]
    with visiting(browser, site, storage_state=session, locale=language, **PHONE) as visitor:
        page = visitor.page
        visitor.open("screen=notification-rules")
        page.get_by_role("button", name=words[0]).click()
        dialog = page.get_by_role("dialog")
        dialog.locator("[name=id]").fill("team")
        dialog.locator(".condition select").first.select_option("component")
        dialog.locator(".condition input").last.fill("web1")
        expect(dialog.locator("[value=opened]")).to_be_checked()
        dialog.locator("summary").first.click()
        dialog.locator("[value=webhook]").check()
        expect(dialog.locator("[name=host]")).to_have_count(0)
        dialog.locator("[value=mail]").check()
        dialog.get_by_role("button", name=words[1]).click()
        expect(dialog.locator(".field", has=page.locator("[name=to]")).last.get_by_role("alert")).to_be_visible()
        expect(dialog.locator("[name=port]")).to_have_count(0)
        dialog.locator("[name=host]").fill("mail.example.org")
        expect(dialog.locator("[name=port]")).to_be_visible()
        dialog.locator("[name=sender]").fill("ops@example.org")
        dialog.locator(".part [name=to]").fill("nobody")
        expect(dialog.locator(".field", has=page.locator("[name=to]")).last.get_by_role("alert")).to_contain_text(
            re.compile({"en": "^settings", "fr": r"^Corrigez cette valeur\. \(settings"}[language] + ".*nobody")
        )
        visitor.take_picture(f"notification-rule-{language}")
        dialog.locator(".part [name=to]").fill("dba@example.org")
        expect(dialog.get_by_role("alert")).to_have_count(0)
        dialog.get_by_role("button", name=words[1]).click()
        expect(dialog).to_have_count(0)
    settings = site.web.get(f"{NOTIFICATIONS}/team").json["data"][0]["settings"]
    assert settings["to"] == ["dba@example.org"]
    site.web.call("DELETE", f"{NOTIFICATIONS}/team")


@pytest.mark.long
def test_a_mail_server_is_made_in_a_form_and_a_rule_needs_only_recipients(admin, site):
    dialog = admin.page.get_by_role("dialog")
    admin.open("screen=mail-servers")
    admin.page.get_by_role("button", name="New").click()
    for name, value in {"host": HOST, "port": str(free_port()), "sender": "ops@example.org"}.items():
        dialog.locator(f"[name={name}]").fill(value)
    expect(dialog).to_have_accessible_name("New mail server")
    admin.take_picture("mail-server")
    dialog.get_by_role("button", name="Save").click()
    expect(admin.page.get_by_role("cell", name=HOST)).to_be_visible()
    rule = {"id": "short", "pattern": {"component": "none"}, "on": ["opened"], "notifier": "mail"}
    assert site.web.post(NOTIFICATIONS, rule | {"settings": {"to": ["a@example.org"]}}, "admin").status == 201
    admin.open("screen=notification-rules&item=short")
    admin.page.get_by_role("button", name="Edit", exact=True).click()
    dialog.locator(".part [name=to]").fill("b@example.org")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog).to_have_count(0)
    assert site.web.get(f"{NOTIFICATIONS}/short").json["data"][0]["settings"] == {"to": ["b@example.org"]}
    admin.leave_details()
    site.web.call("DELETE", f"{NOTIFICATIONS}/short")


def test_an_error_stays_when_a_form_is_saved_right_after_typing(admin):
    page, dialog = admin.page, admin.page.get_by_role("dialog")
    page.clock.install(time=0)
    admin.open("screen=notification-rules")
    page.get_by_role("button", name="New").click()
    expect(dialog).to_be_visible()
    page.clock.pause_at(3600)
    dialog.locator("[name=id]").fill("quick")
    admin.press("Enter")
    expect(dialog.get_by_role("alert")).to_be_visible()
    page.clock.run_for(2000)
    assert dialog.get_by_role("alert").count() == 1


@pytest.mark.long
def test_a_rule_that_cannot_be_used_says_so_until_it_is_corrected(admin, site):
    old = {"id": "ahead", "type": "drop", "pattern": {"component": {"$regex": "^web(?!test)"}}}
    rules.put(site.db, rules.RuleUpdate("event-filter", old))
    rules.mark_unusable(site.db)
    page = admin.page
    admin.open("screen=status")
    expect(page.get_by_text("cannot use ahead")).to_be_visible()
    admin.open("screen=event-filters")
    expect(page.get_by_role("row", name="ahead")).to_contain_text("Unusable")
    page.get_by_role("button", name="ahead").click()
    expect(page.get_by_label("Details")).to_contain_text("RE2")
    page.get_by_role("button", name="Edit").click()
    page.get_by_role("dialog").get_by_label("Value").fill("^nowhere")
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_role("row", name="ahead")).not_to_contain_text("Unusable")
    admin.leave_details()
    site.web.call("DELETE", f"{FILTERS}/ahead")


@pytest.mark.long
@pytest.mark.parametrize("language", ["en", "fr"])
def test_a_final_rule_and_an_otherwise_rule_are_made_in_the_form(browser, site, session, language):
    new, save, skipped, otherwise = {
        "en": ("New", "Save", "later rules are skipped", "Otherwise: Any alarm"),
        "fr": ("Nouveau", "Enregistrer", "les règles suivantes sont ignorées", "Toute alarme"),
    }[language]
    with visiting(browser, site, storage_state=session, locale=language) as visitor:
        page, dialog = visitor.page, visitor.page.get_by_role("dialog")
        visitor.open("screen=notification-rules")
        page.get_by_role("button", name=new).click()
        dialog.locator("[name=id]").fill("z-lab")
        dialog.locator(".condition select").first.select_option("component")
        dialog.locator(".condition input").last.fill("lab")
        dialog.locator("[name=nobody]").check()
        dialog.locator("[name=final]").check()
        dialog.locator("[name=priority]").fill("10")
        expect(dialog.locator(".sentence")).to_contain_text(skipped)
        visitor.take_picture(f"final-rule-{language}")
        dialog.get_by_role("button", name=save).click()
        expect(dialog).to_have_count(0)

        visitor.open("screen=notification-rules")
        page.get_by_role("button", name=new).click()
        dialog.locator("[name=id]").fill("a-rest")
        dialog.locator("[name=otherwise]").check()
        dialog.locator("[name=nobody]").check()
        dialog.get_by_role("button", name=save).click()
        expect(dialog).to_have_count(0)
        rows = page.get_by_role("row").filter(has_text=re.compile("z-lab|a-rest"))
        expect(rows).to_contain_text([skipped, otherwise])
        visitor.take_picture(f"rule-order-{language}")
    (lab,), (rest,) = (site.web.get(f"{NOTIFICATIONS}/{name}").json["data"] for name in ("z-lab", "a-rest"))
    for name in ("z-lab", "a-rest"):
        site.web.call("DELETE", f"{NOTIFICATIONS}/{name}")
    assert (lab["final"], lab["priority"], lab["pattern"]) == (True, 10, {"component": "lab"})
    assert (rest["otherwise"], rest.get("pattern", {})) == (True, {})
