"""Web Push and the screen My paging, on a real site with mock push services.

Only the browser's link to its maker's push service is replaced: the page gets a mock's subscription, and DevTools hands
the decrypted push to the service worker.
"""

import json
import shutil
import time
import uuid
from contextlib import closing, contextmanager
from urllib.parse import urljoin

import pytest
from playwright.sync_api import expect

from canopsis.api.auth.passwords import hash_password
from canopsis.store import migrations, notifications, push
from canopsis.store.access import users
from canopsis.store.backup import dump, load
from tests.console.below_a_path import proxied
from tests.console.browser import PHONE, visiting
from tests.console.console_site import WITH_SENDER, check, running
from tests.support.certificates import make_certificates
from tests.support.push import PushService
from tests.support.receiver import Receiver
from tests.support.servers import HOST, eventually
from tests.support.web import PASSWORD

pytestmark = pytest.mark.long

TAP_ACKNOWLEDGE = """async () => {
  const [notification] = await registration.getNotifications();
  const event = new NotificationEvent("notificationclick", { notification, action: "ack" });
  await new Promise((resolve) => dispatchEvent(Object.assign(event, { waitUntil: resolve })));
}"""
LIST_NOTIFICATIONS = """async () => (await registration.getNotifications()).map(
  ({ title, body, actions, data }) => ({ title, body, url: data?.url, buttons: actions.map((each) => each.title) }))"""
# Chromium forgets a notification that is listed while it is still being displayed, so the tests wait for this count.
COUNT_NOTIFICATIONS = """() => {
  const show = registration.showNotification.bind(registration);
  self.shownCount = 0;
  registration.showNotification = (...parts) => show(...parts).then(() => self.shownCount++);
}"""


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certificates")
    make_certificates(folder)
    return folder


@pytest.fixture(scope="module")
def site(tmp_path_factory, server_pool, certificates):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SSL_CERT_FILE", str(certificates / "ca.pem"))
        with running(tmp_path_factory.mktemp("push"), server_pool, WITH_SENDER) as site:
            patch.undo()
            configure(site, site.url, [])
            call(site, "POST", "receivers", {"id": "pager", "notifier": "log", "per_minute": 1000})
            yield site


@pytest.fixture(scope="module")
def chromium(browser):
    """The full browser, because the headless shell denies notifications. It can reach nothing but loopback."""
    program = shutil.which("chromium")
    assert program, "there is no chromium: apt-get install chromium"
    options = ["--no-sandbox", "--no-proxy-server", f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {HOST}"]
    with closing(browser.browser_type.launch(executable_path=program, args=options)) as chromium:
        yield chromium


@pytest.fixture
def services(site, certificates):
    """Two allowed push services. No user has a device."""
    with closing(PushService(certificates)) as first, closing(PushService(certificates)) as second:
        site.db[push.COLLECTION].delete_many({})
        configure(site, site.url, [first, second])
        yield first, second


@pytest.fixture
def name(site):
    """The id of the operator's contact, and of a host and a rule that page it: by push, and an hour later by pager."""
    unique_name = f"db{uuid.uuid4().hex[:6]}"
    channels = [{"to": f"push:{unique_name}"}, {"to": "pager", "after": "1h"}]
    call(site, "POST", "contacts", {"id": unique_name, "user": "some-operator", "to": ["pager"], "channels": channels})
    call(
        site,
        "POST",
        "notification-rules",
        {"id": unique_name, "pattern": {"component": unique_name}, "to": [f"contact:{unique_name}"]},
    )
    yield unique_name
    for kind in ("rotas", "notification-rules", "contacts"):
        site.web.call("DELETE", f"/api/v1/{kind}/{unique_name}", "admin")


def call(site, method, path, body=None, role="admin"):
    response = site.web.call(method, f"/api/v1/{path}", role, body)
    assert response.status < 300, response.data
    return response.json["data"]


def configure(site, console_url, services):
    settings = {"console_url": console_url, "push_services": [service.host for service in services]}
    call(site, "PUT", "notification-settings/default", settings)


def add_device(site, service):
    return call(site, "POST", "me/devices", service.subscription, "operator")[0]


def wait_for_notification(site, **condition):
    eventually(lambda: site.db[notifications.COLLECTION].find_one(condition))
    return site.db[notifications.COLLECTION].find_one(condition)


def send_test(site, name):
    return call(site, "POST", "me/contact/tests", {"to": f"push:{name}"}, "operator")[0]["notification_id"]


def test_a_page_is_encrypted_for_each_device_and_signed_for_each_service(site, services, name):
    [key] = call(site, "GET", "me/push-key")
    for service in services:
        add_device(site, service)
    site.send(check(name, 2))
    wait_for_notification(site, receiver=f"push:{name}", state="sent")
    for service in services:
        [payload], [headers] = service.bodies, service.headers
        assert payload["web_push"] == 8030
        assert name in payload["notification"]["title"]
        assert headers.items() >= {"TTL": "86400", "Urgency": "high", "Content-Encoding": "aes128gcm"}.items()
        claims = service.verify_token(key["public_key"])
        assert claims["aud"] == f"https://{service.host}"
        assert 3600 < claims["exp"] - time.time() <= 12 * 3600
    assert "secret-token" not in json.dumps([call(site, "GET", "audit"), call(site, "GET", "notifications")])


def test_a_long_emoji_output_fits_with_a_working_link(site, services, name):
    service = services[0]
    add_device(site, service)
    call(site, "PATCH", f"notification-rules/{name}", {"to": [f"push:{name}"], "body": "{{ output }}" * 9})
    site.send(check(name, 2, output='🔥"' * 1000))
    eventually(lambda: service.bodies)
    assert 2800 < int(service.headers[0]["Content-Length"]) <= 4096
    link = service.bodies[0]["notification"]["navigate"]
    response = site.web.call("POST", link.removeprefix(site.url.removesuffix("/console")), None)
    assert (response.status, b"some-operator" in response.data) == (200, True)


def test_a_gone_device_is_removed_its_owner_notified_and_the_next_channel_paged(site, services, name):
    add_device(site, services[0])
    services[0].statuses.append(410)
    site.send(check(name, 2))
    wait_for_notification(site, rule=name, receiver="pager", state="sent")
    wait_for_notification(site, subject=f"Pixel no longer gets the pages of {name}", state="sent")
    assert call(site, "GET", "me/devices", role="operator") == []


def test_a_retry_goes_only_to_the_device_that_missed_the_push(site, services, name):
    for service in services:
        add_device(site, service)
    services[1].statuses += [406, 503]  # Windows throttles with 406.
    wait_for_notification(site, _id=send_test(site, name), state="sent")
    assert [len(service.bodies) for service in services] == [1, 2]


def test_an_endpoint_off_the_list_gets_no_request(site, services, name):
    listed, unlisted = services
    add_device(site, unlisted)
    configure(site, site.url, [listed])
    for endpoint in (f"https://{unlisted.host}/", f"http://{listed.host}/", f"https://{listed.host}@{unlisted.host}/"):
        response = site.web.post("/api/v1/me/devices", unlisted.subscription | {"endpoint": endpoint}, "operator")
        assert (response.status, response.json["field"]) == (400, "endpoint")
    site.send(check(name, 2))
    failed = wait_for_notification(site, receiver=f"push:{name}", state="failed")
    assert "not an allowed push service" in failed["reason"]
    assert unlisted.bodies == []


def test_users_manage_up_to_ten_devices_and_only_their_own(site, services, canopsis):
    def add(number, role="admin", **fields):
        body = services[0].subscription | {"endpoint": f"https://{services[0].host}/{number}"} | fields
        return site.web.post("/api/v1/me/devices", body, role).status

    assert (add(0, "reader"), add(0, keys={"p256dh": "AAAA", "auth": "é"})) == (403, 400)
    assert [add(number) for number in (0, *range(11))] == [201] * 11 + [409]
    device_id = call(site, "GET", "me/devices")[0]["id"]
    assert site.web.call("DELETE", f"/api/v1/me/devices/{device_id}", "operator").status == 404
    call(site, "PATCH", "users/some-admin", {"mail": "admin@example.org"})
    code, output = canopsis("my-paging", "--remove-device", device_id)
    assert (code, output.count("Pixel"), device_id in output) == (0, 9, False)


def test_devices_and_the_key_survive_a_restore_and_a_migration(site, services):
    add_device(site, services[0])
    call(site, "GET", "me/push-key")
    parts = []
    dump.dump(site.db, parts.append)
    with site.database.migrated_database("restored") as restored:
        load.load(restored, "backup", parts)
        migrations.ensure(restored)
        [device] = push.list_devices(restored, "some-operator")
        assert [device] == push.list_devices(site.db, "some-operator")
        assert push.ensure_key(restored, pytest.fail) == push.ensure_key(site.db, pytest.fail)


def test_disabling_a_user_stops_a_queued_push_and_deleting_removes_the_devices(site, services, name):
    add_device(site, services[0])
    services[0].statuses += [503] * 9
    operator, test_id = users.get(site.db, "some-operator"), send_test(site, name)
    try:
        call(site, "PATCH", "users/some-operator", {"enabled": False})
        assert "no enabled user" in wait_for_notification(site, _id=test_id, state="failed")["reason"]
        call(site, "DELETE", "users/some-operator")
        assert push.list_devices(site.db, "some-operator") == []
    finally:
        users.save(site.db, operator)
        eventually(lambda: site.web.call("GET", "/api/v1/me", "operator").status == 200)


def subscribe_at(visitor, service):
    subscription = json.dumps(service.subscription)
    visitor.page.add_init_script(f"""
        // Like Firefox before 147, load every worker as a classic script.
        const register = ServiceWorkerContainer.prototype.register;
        ServiceWorkerContainer.prototype.register = function (url) {{ return register.call(this, url); }};
        PushManager.prototype.getSubscription = async () => null;
        PushManager.prototype.subscribe = async (options) => {{
          self.subscribedWith = options;
          return {{ toJSON: () => ({subscription}) }};
        }};""")


@contextmanager
def using_phone(chromium, site, service):
    with visiting(chromium, site, permissions=["notifications"], **PHONE) as visitor:
        subscribe_at(visitor, service)
        yield visitor


class InstalledApp:
    """The operator's browser, once it is added as a device."""

    def __init__(self, visitor, url=""):
        self._page = page = visitor.page
        visitor.log_in("some-operator", url=url)
        self.devtools, self._registrations = page.context.new_cdp_session(page), []
        self.devtools.on(
            "ServiceWorker.workerRegistrationUpdated", lambda event: self._registrations.extend(event["registrations"])
        )
        self.devtools.send("ServiceWorker.enable")
        with page.context.expect_event("serviceworker") as started:
            page.get_by_role("button", name="Get pages on this device").tap()
        expect(page.get_by_text("This device ·")).to_be_visible()
        self.worker = started.value
        self.worker.evaluate(COUNT_NOTIFICATIONS)

    def receive(self, data):
        """Deliver a push, and return the notifications that are then shown."""
        before = self.worker.evaluate("shownCount")
        target = {"origin": urljoin(self._page.url, "/"), "registrationId": self._registrations[-1]["registrationId"]}
        self.devtools.send("ServiceWorker.deliverPushMessage", target | {"data": data})
        eventually(lambda: self.worker.evaluate("shownCount") > before)
        return self.worker.evaluate(LIST_NOTIFICATIONS)

    def tap_acknowledge(self):
        self.worker.evaluate(TAP_ACKNOWLEDGE)
        [shown] = self.worker.evaluate(LIST_NOTIFICATIONS)
        return shown


def test_malformed_pushes_are_shown_while_the_console_is_open(chromium, site, services, name):
    with using_phone(chromium, site, services[0]) as visitor:
        app = InstalledApp(visitor)
        for count, data in enumerate(["", name, "null", '{"notification": {"title": 5}}'], 1):
            assert [notification["body"] for notification in app.receive(data)] == [
                "Open Canopsis to see your pages."
            ] * count


def test_the_button_acknowledges_without_a_login_under_a_path_prefix(chromium, site, services, name):
    with proxied(HOST, site.web.port, site.stream.port) as root, using_phone(chromium, site, services[0]) as visitor:
        configure(site, f"{root}console", services)
        app = InstalledApp(visitor, f"{root}console")
        assert app.worker.url == f"{root}console/app/push/service_worker.js", "devices would not survive an upgrade"
        assert app.worker.evaluate("MY_PAGING") == f"{root}console?screen=my-paging"
        manifest = app.devtools.send("Page.getAppManifest")
        assert (manifest["errors"], manifest["manifest"]["startUrl"]) == ([], f"{root}console?screen=my-paging")
        visitor.page.goto(f"{root}console/manual/push.md")
        visitor.page.context.clear_cookies()

        site.send(check(name, 2))
        eventually(lambda: services[0].bodies)
        payload = json.dumps(services[0].bodies[0])
        [shown] = app.receive(payload)
        assert (name in shown["title"], shown["buttons"]) == (True, ["Acknowledge"])
        assert "some-operator" in app.tap_acknowledge()["body"]
        eventually(lambda: site.alarms(f"&component={name}&acked=true") == 1)

        # A used link, and a page with the status 404 from the proxy.
        for link, reason in ((shown["url"], "some-operator"), (urljoin(root, "/elsewhere"), "cannot be reached")):
            app.receive(payload.replace(shown["url"], link))
            failure = app.tap_acknowledge()
            assert (failure["title"], failure["buttons"]) == ("The acknowledgement failed", ["Acknowledge"])
            assert reason in failure["body"]


def test_a_replaced_subscription_is_sent_at_the_next_start(chromium, site, services, name):
    with using_phone(chromium, site, services[0]) as visitor:
        InstalledApp(visitor)
        subscribe_at(visitor, services[1])
        with visitor.page.expect_response(lambda response: response.request.method == "PUT"):
            visitor.open("screen=hosts")
    wait_for_notification(site, _id=send_test(site, name), state="sent")
    assert [len(service.bodies) for service in services] == [0, 1]


def test_a_new_operator_has_a_tested_ladder_within_two_minutes(chromium, site, services):
    users.save(
        site.db, users.User(name="nina", roles=["operator"], mail="nina@example.org", password=hash_password(PASSWORD))
    )
    with closing(Receiver()) as gateway, using_phone(chromium, site, services[0]) as visitor:
        call(
            site,
            "POST",
            "receivers",
            {"id": "sms", "notifier": "sms", "settings": {"url": gateway.url, "format": "json"}},
        )
        page, started = visitor.page, time.monotonic()
        page.add_init_script("self.taps = 0; addEventListener('touchend', () => self.taps++)")
        visitor.log_in("nina")
        page.get_by_role("button", name="Get pages on this device").tap()
        expect(page.get_by_text("This device ·")).to_be_visible()
        page.get_by_role("button", name="Add a channel").tap()
        page.get_by_label("My phone number").tap()
        page.keyboard.type("+1 555 555 0100")
        visitor.take_picture("my-paging-channel")
        page.get_by_role("button", name="Save").tap()
        for channel in ("Push", "sms"):
            row = page.get_by_role("listitem").filter(has_text=channel)
            row.get_by_role("button", name="Test").tap()
            expect(row).to_contain_text("Sent.")
        seconds, taps = time.monotonic() - started, page.evaluate("taps")
        print(f"a tested ladder took {taps} taps after the login, and {seconds:.1f} s with it")  # noqa: T201
        assert seconds < 120

        visitor.take_picture("my-paging-phone")
        assert "+15555550100" in json.dumps(gateway.bodies)
        options = page.evaluate("subscribedWith")
        assert options["userVisibleOnly"]
        assert services[0].verify_token(options["applicationServerKey"])
        ladder = [{"to": "push:nina"}, {"to": "nina@example.org"}, {"to": "sms", "after": "2m"}]
        assert call(site, "GET", "contacts/nina")[0]["channels"] == ladder
        assert visitor.accessibility_violations() == []

        page.get_by_role("button", name="Edit sms").tap()
        page.get_by_label("Channel").select_option(label="Another mail address")
        page.get_by_role("textbox", name="Mail address").fill("home@example.org")
        page.get_by_label("When").select_option(label="At once")
        page.get_by_label("Hours").fill("Sat 08:00-20:00")
        page.get_by_role("button", name="Save").tap()
        expect(page.get_by_role("listitem").filter(has_text="home@")).to_contain_text("At once · Sat 08:00-20:00")
        assert call(site, "GET", "contacts/nina")[0]["timezone"] == "Europe/Paris"


def test_my_paging_shows_my_pages_and_shifts_and_warns_about_push_alone(browser, site, services, name):
    add_device(site, services[0])
    call(site, "POST", "contacts", {"id": "bob", "user": "some-reader", "to": ["pager"]})
    call(site, "POST", "rotas", {"id": name, "members": [name, "bob"], "start": "2025-01-06T09:00:00Z"})
    site.send(check(name, 2))
    with visiting(browser, site, **PHONE) as visitor:
        page, pages = visitor.page, visitor.page.get_by_role("region", name="My pages")
        visitor.log_in("some-operator")
        expect(pages.get_by_role("link")).to_have_text([f"{name}/disk"])
        expect(pages).to_contain_text("disk is full")
        assert call(site, "GET", "me/pages", role="reader") == []
        expect(page.get_by_role("region", name="My shift")).to_contain_text(name)
        expect(page.get_by_role("region", name="My next shifts").get_by_role("listitem")).to_have_count(6)

        assert call(site, "GET", "on-call-readiness") == []
        page.get_by_role("button", name="Remove pager").tap()
        page.get_by_role("button", name="Confirm").tap()
        expect(page.get_by_text("Push is your only channel")).to_be_visible()
        assert [finding["reason"] for finding in call(site, "GET", "on-call-readiness")] == ["push-only"]

        with visiting(browser, site, storage_state=page.context.storage_state(), locale="fr-FR", **PHONE) as french:
            french.open()
            expect(french.page.get_by_role("button", name="Acquitter")).to_be_visible()
            french.take_picture("my-paging-french")
            assert french.page.locator("main").evaluate("main => main.scrollWidth") == 390

        pages.get_by_role("button", name="Acknowledge").tap()
        expect(pages).to_contain_text("Handled")
        page.set_viewport_size({"width": 1440, "height": 810})
        visitor.take_picture("my-paging-desk")
        assert visitor.accessibility_violations() == []


def test_no_button_moves_under_the_finger_while_my_paging_loads(chromium, site, services, name):
    site.send(check(f"not-{name}", 2))
    eventually(lambda: site.alarms(f"&component=not-{name}"))
    with using_phone(chromium, site, services[0]) as visitor:
        visitor.page.add_init_script("""
            self.offsets = new Set();
            new MutationObserver(() => {
              const button = document.querySelector('[aria-label="My devices"] button');
              if (button?.checkVisibility()) offsets.add(button.getBoundingClientRect().top);
            }).observe(document, { attributes: true, childList: true, subtree: true });""")
        visitor.log_in("some-operator")
        expect(visitor.page.locator("li.problem").first).to_be_visible()
        expect(visitor.page.get_by_role("button", name="Get pages on this device")).to_be_visible()
        assert len(visitor.page.evaluate("[...offsets]")) == 1
