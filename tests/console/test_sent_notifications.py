"""The list of sent notifications: a digest and its messages lead to each other."""

import time
import uuid

import pytest
from playwright.sync_api import expect

from canopsis.api.auth.passwords import hash_password
from canopsis.core.rules.notification import DigestItem, Message
from canopsis.store import notifications
from canopsis.store.access import users
from canopsis.store.access.users import User
from canopsis.store.notifications import Lane, digests
from tests.console.browser import visiting
from tests.support.outbox import mark_sent
from tests.support.web import PASSWORD

SUBJECT = "2 messages: 2 critical"


@pytest.fixture
def room(site):
    """A receiver that was sent a digest of two messages, about the hosts ``ROOM-a`` and ``ROOM-b``."""
    name, lines, rows = f"room{uuid.uuid4().hex[:8]}", [], site.db[notifications.COLLECTION]
    lane, never = Lane("receiver", name), time.time() + 86_400
    for host in (f"{name}-a", f"{name}-b"):
        alert = {"alarm_id": host, "entity_id": f"component:{host}", "event_id": "e"}
        write = notifications.build_insert("night", alert, ["opened"], never, name)
        notifications.add(site.db, write)
        lines.append(DigestItem(write.document["_id"], host, f"[critical] <b>{host}</b>: opened", ("opened",)))
    digests.add(site.db, lane, Message(name, "", ("digest",), SUBJECT, None, alert, folded=(*lines,)), never)
    digests.find_pending(site.db, lane)
    claimed = notifications.claim_one(site.db, name, never)
    assert claimed is not None
    mark_sent(site.db, claimed, "200 OK")
    rows.update_many({"receiver": name}, {"$currentDate": {"created": True}})
    yield name
    rows.delete_many({"receiver": name})


@pytest.mark.parametrize("language", [pytest.param("en", marks=pytest.mark.long), "fr"])
def test_a_digest_and_its_messages_lead_to_each_other(browser, site, session, room, language):
    folded, digest, messages = {
        "en": ("in a digest", "Show its digest", "Show its 2 messages"),
        "fr": ("dans un récapitulatif", "Voir son récapitulatif", "Voir ses 2 messages"),
    }[language]
    with visiting(browser, site, storage_state=session, locale=language) as visitor:
        page, rows = visitor.page, visitor.page.locator("tbody tr")
        visitor.open(f"screen=notifications&receiver={room}")
        expect(rows).to_have_count(3)
        page.get_by_role("link", name=SUBJECT).click()
        expect(rows).to_have_count(2)
        expect(rows.get_by_role("link", name=folded)).to_have_count(2)
        page.get_by_role("cell", name=f"[critical] <b>{room}-a</b>: opened").click()
        page.get_by_role("link", name=digest).click()
        expect(page.get_by_role("link", name=messages)).to_be_visible()
        expect(page.get_by_role("complementary")).to_contain_text("200 OK")
        visitor.take_picture(f"digest-{language}")


@pytest.mark.long
def test_only_a_failed_message_can_be_retried(browser, site, session, room):
    sent = site.db.notifications.find_one({"receiver": room, "state": "sent"})
    site.db.notifications.insert_one(sent | {"_id": f"{room}-failed", "state": "failed"})
    with visiting(browser, site, storage_state=session) as visitor:
        for message_id, buttons in ((sent["_id"], 0), (f"{room}-failed", 1)):
            visitor.open(f"screen=notifications&item={message_id}")
            expect(visitor.page.get_by_role("complementary")).to_contain_text(SUBJECT)
            expect(visitor.page.get_by_role("button", name="Retry")).to_have_count(buttons)


@pytest.mark.long
def test_a_scoped_user_sees_their_own_messages_but_no_digest(browser, site, room):
    role = {"id": room, "rights": ["alarms:read", "notifications:read"], "perimeter": [f"{room}-a"]}
    assert site.web.post("/api/v1/roles", role, "admin").status == 201
    users.save(site.db, User(name=room, roles=[room], password=hash_password(PASSWORD)))
    # The browser complains of the 404.
    with visiting(browser, site, strict=False) as visitor:
        page = visitor.page
        visitor.log_in(room, f"screen=notifications&receiver={room}")
        expect(page.locator("tbody tr")).to_have_count(1)
        page.locator("tbody button").click()
        expect(page.get_by_role("link", name="Show its alarm")).to_be_visible()
        expect(page.get_by_role("link", name="Show its digest")).to_have_count(0)
        assert page.evaluate(f"fetch('api/v1/notifications/{room}').then((answer) => answer.status)") == 404
