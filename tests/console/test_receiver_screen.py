"""Receivers in the console: the form of each notifier, and the result of a test."""

import pytest
from playwright.sync_api import expect

from canopsis.store import notifications, rules
from tests.console.browser import visiting

NAME = "screen-bot"
WORDS = {
    "en": ("New", "Save", "Edit", "Send a test", "waiting", "tried again: 503", "is sent: sent as message 7"),
    "fr": (
        "Nouveau",
        "Enregistrer",
        "Modifier",
        "Envoyer un test",
        "en attente",
        "réessayé : 503",
        "envoyé : sent as message 7",
    ),
}


@pytest.fixture
def _removed(site):
    yield
    site.db[notifications.COLLECTION].delete_many({"receiver": NAME})
    site.web.call("DELETE", f"/api/v1/receivers/{NAME}")


@pytest.mark.long
@pytest.mark.usefixtures("_removed")
@pytest.mark.parametrize("language", WORDS)
def test_a_receiver_is_made_changed_and_tested(browser, site, session, language):
    new, save, edit, test, waiting, again, sent = WORDS[language]
    with visiting(browser, site, storage_state=session, locale=language) as visitor:
        page, dialog = visitor.page, visitor.page.get_by_role("dialog")
        visitor.open("screen=receivers")
        page.get_by_role("button", name=new).click()
        dialog.locator("[name=id]").fill(NAME)
        dialog.locator("[value=sms]").check(force=True)
        expect(dialog.locator("[name=expect]")).to_be_visible()
        visitor.take_picture(f"receiver-form-{language}")
        dialog.locator("[value=telegram]").check(force=True)
        for name, value in {"token": "1:S3CRET", "chat": "our room", "url": "https://telegram.invalid"}.items():
            dialog.locator(f"[name={name}]").fill(value)
        dialog.get_by_role("button", name=save).click()
        expect(dialog.locator(".field", has=page.locator("[name=chat]")).last.get_by_role("alert")).to_be_visible()
        dialog.locator("[name=chat]").fill("-100123")
        dialog.locator("[name=sendsTest]").uncheck()
        dialog.get_by_role("button", name=save).click()
        expect(dialog).to_have_count(0)

        visitor.open(f"screen=receivers&item={NAME}")
        page.get_by_role("button", name=edit, exact=True).click()
        dialog.locator("[name=per_minute]").fill("3")
        dialog.locator("[name=sendsTest]").uncheck()
        dialog.get_by_role("button", name=save).click()
        expect(dialog).to_have_count(0)
        stored = rules.get(site.db, "receiver", NAME)
        assert (stored["per_minute"], stored["settings"]["token"]) == (3, "1:S3CRET")
        assert "S3CRET" not in page.content()

        page.get_by_role("button", name=test, exact=True).click()
        expect(dialog.locator(".form-summary")).to_contain_text(NAME)
        dialog.get_by_role("button", name=test, exact=True).click()
        result = page.locator(".drawer").get_by_role("status")
        expect(result).to_contain_text(waiting)
        # This site runs no sender.
        for change, said in (
            ({"reason": "503"}, again),
            ({"state": "sent", "reason": "", "receipt": "sent as message 7"}, sent),
        ):
            assert (
                site.db[notifications.COLLECTION].update_many({"receiver": NAME}, {"$set": change}).matched_count == 1
            )
            expect(result).to_contain_text(said)
        visitor.take_picture(f"receiver-test-{language}")


def test_the_french_labels_for_dry_run_and_test_message_differ(browser, site, session):
    path, rule = "/api/v1/notification-rules/pages", {"pattern": {"component": "none"}, "to": ["alarm:team"]}
    assert site.web.call("PUT", path, body=rule).status == 201
    with visiting(browser, site, storage_state=session, locale="fr") as visitor:
        visitor.open("screen=notification-rules&item=pages")
        expect(visitor.page.get_by_role("button", name="Simuler")).to_be_visible()
        visitor.page.get_by_role("button", name="Envoyer un test").click()
        expect(visitor.page.get_by_role("dialog")).to_contain_text("envoie réellement un message de test à : l")
    site.web.call("DELETE", path)
