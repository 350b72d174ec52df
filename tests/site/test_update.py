"""Filled sites of earlier releases, built by an ordinary user, are updated to this checkout.

The tests of one release are one story, in the order of this file: a build takes a minute.
"""

import json
import os
import shutil
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.client import HTTPException

import pytest

from canopsis.ops.prefix import Prefix
from canopsis.store import schema
from tests.site import old_program_incidents, old_program_services, old_program_slack
from tests.site.local_site import BUILD_SECONDS, LocalSite, eventually, free_ports, run
from tests.site.old_program import PASSWORD, Program, check, lost
from tests.support.checkout import copy_product, extract_release
from tests.support.releases import COMMITS, RELEASE_1_1, RELEASE_1_2, SCHEMA_1, SCHEMA_6, SCHEMA_10

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

USER = "nobody"
AS_USER = ["setpriv", f"--reuid={USER}", "--regid=nogroup", "--clear-groups"] if os.geteuid() == 0 else []

QUICK = {"beat_interval": "2s", "options": {"resolve_delay": "1s"}}
CHAIN = [
    {"name": "collectdgw", "process": "cleaner", "next": ["cleaner_events"]},
    {"name": "cleaner_events", "process": "cleaner", "next": ["event_filter"]},
    {"name": "dead_letters", "process": "cleaner"},
    {"name": "event_filter", "next": ["context"]},
    {"name": "context", "next": ["alarm"]},
    {"name": "alarm", "next": ["perfdata"], **QUICK},
    {"name": "perfdata", "next": ["eventstore"]},
    {"name": "eventstore", "beat_interval": "2s"},
]
VARIABLES = {
    # It comes first, so that pytest gives the tests that are only for this release the same site as the others.
    RELEASE_1_2: {
        "environment_retention": {"events": "60d", "resolved_alarms": "730d"},
        "engines_settings": {"alarm": QUICK},
        "engines_runner": True,
        "engines_partitions": 2,
    },
    SCHEMA_1: {
        "engines_chain": CHAIN,
        "webserver_address": "localhost",
        "environment_retention": {"events": "2h"},
    },
    SCHEMA_6: {"environment_retention": {"events": "60d"}, "engines_settings": {"alarm": QUICK}},
    SCHEMA_10: {"environment_retention": {"events": "60d"}, "engines_settings": {"alarm": QUICK}},
    RELEASE_1_1: {
        "environment_retention": {"events": "60d", "resolved_alarms": "730d"},
        "engines_settings": {"alarm": QUICK},
        "engines_runner": True,
    },
}
only_latest_release = pytest.mark.parametrize("old", [RELEASE_1_2], indirect=True)

FILTERS = [
    {"_id": "règle", "priority": -5, "type": "pass", "pattern": {"resource": "noise-kept"}},
    {"_id": "régle", "priority": -3, "type": "drop", "pattern": {"resource": {"$regex": "^noise"}}},
    {"_id": "ahead", "priority": 1, "type": "drop", "pattern": {"component": {"$regex": "^web(?!test)"}}},
]
MOVING = (" last_used:", " last_login:", " connected_tools:", " counts ", " rev:", " written_by:", " wake_at:")
"""Fields that change when the site is used or an alarm gets a timer."""

RECOMPUTED = (
    " computed-metrics/before  result at:",
    "computed-metrics%2Fbefore/value points:",
    # If the broker restarts for more than a minute, that time has no data, and the state begins again.
    " business-services/before  since:",
)
"""Fields that change when a computed metric or a business service is evaluated."""

UNDOCUMENTED = {
    *(f"200.data.engines.{flag}" for flag in ("checkpoints", "covered_followers", "marks")),
    "/api/v2/silences/",
    "/api/v4/bulk/pbehaviors/",
}
"""The flags with which engines of two releases told each other apart, and paths that the OpenAPI document repeated."""

HOURS_LATER = """
import pathlib, sys, time
from canopsis.engines.perfdata import Perfdata
from canopsis.ops import prefix, settings
from canopsis.runtime.context import StoreContext
from canopsis.store import client, write
with client.opened(settings.storage(prefix.Prefix(pathlib.Path(sys.argv[1])), "engines")) as db:
    write.apply(db, Perfdata(8).beat(time.time() + 7200, StoreContext(db)).write)
"""
"""A script that makes the earlier release compact its metrics now."""


def regrouped_fields(documents):
    """Yield the alarm fields that change as a business service follows its member, and its budget turns a warning."""
    for place, alarm in documents.items():
        if not place.startswith("alarms/"):
            continue
        names = ["followers"] if alarm.get("business_services") else []
        if alarm["component"] == "business-services":
            is_budget = alarm["resource"].endswith(" error budget")
            names += ["steps", "last_event", "events_count", *(["state", "updated"] if is_budget else ["cause"])]
        yield from (f"{place} {name}:" for name in names)


class OldSite(LocalSite):
    """A site of the release ``release``; the checkouts lie beside it."""

    release = ""
    as_user = AS_USER

    def line(self, checkout, *arguments):
        folder = self.prefix.path.parent
        script = folder.parent / checkout / "build-install.sh"
        return [
            *AS_USER,
            "env",
            "-C",
            str(folder),
            "--unset=USER",
            "--unset=LOGNAME",
            f"HOME={folder}",
            str(script),
            *arguments,
        ]

    def given(self, **more):
        return "--", "-e", json.dumps(VARIABLES[self.release] | more)

    def install(self, checkout, *arguments, code=0):
        done = run(self.line(checkout, *arguments), self.environment(), BUILD_SECONDS)
        assert done.code == code, done.text[-5000:]
        return done.text

    def interrupt(self, at):
        """Kill an update as soon as it prints ``at``."""
        how = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True, "start_new_session": True}
        with subprocess.Popen(self.line("new", *self.given()), env=self.environment(), **how) as update:
            assert any(at in line for line in update.stdout), f"the update never printed {at!r}"
            os.killpg(update.pid, signal.SIGKILL)

    def in_use(self):
        """Return the packages and the configuration that a restart would use."""
        root = self.prefix.path
        links = {link: link.readlink() for link in root.glob("opt/*/current") if link.parent.name != "controller"}
        return links | {path: path.read_bytes() for path in root.glob("etc/**/*") if path.is_file()}

    @contextmanager
    def stopped(self):
        self.good("hypcontrol", "stop")
        yield
        self.good("hypcontrol", "start")
        self.ready()

    def fill(self):
        self.program = Program(self)
        if self.release == SCHEMA_1:
            with self.database() as db:
                db.filter_rules.insert_many([rule | {"enabled": True} for rule in FILTERS])
            self.good("canopsis", "user", "ensure", "ops/ann", "--password-file", "-", given=PASSWORD)
        self.answers = self.program.use("before")
        python = self.prefix.path / "opt/canopsis/current/bin/python"
        subprocess.run([python, "-IBc", HOURS_LATER, self.prefix.path], check=True)
        self.program.alarm("before", "recent", perf_data="not_compacted=1")
        self.program.first("metrics/resource:before%2Frecent/not_compacted")
        self.key, self.session = self.program.users_key, self.program.log_in("before")
        self.queries = self.program.queries()
        self.documents = self.program.documents()
        if self.release not in (SCHEMA_1, SCHEMA_6):
            self.good("canopsis", "backup")

    def assert_intact(self, moment, documents=None):
        """Fail unless every document is there, and an old user's event becomes an alarm by the old rules."""
        events = [check(moment, resource) for resource in ("noise", "noise-kept")]
        self.program.call("POST", "events", events, self.key)
        self.program.first(f"alarms?component={moment}&resource=noise-kept")

        documents = documents or self.documents
        expected = (*MOVING, *RECOMPUTED, *regrouped_fields(documents))

        def missing():
            losses = lost(documents, self.program.documents())
            return [loss for loss in losses if not any(name in loss for name in expected)]

        # The engines may still be catching up.
        with suppress(AssertionError):
            eventually(lambda: not missing(), 60, "all documents are there")
        assert not missing(), "\n".join(missing()[:20])
        assert len(self.program.call("GET", f"alarms?component={moment}")) == (1 if self.release == SCHEMA_1 else 2)


@pytest.fixture(scope="module")
def checkouts(scratch):
    """A folder with the earlier releases and this checkout, which an ordinary user can read."""
    copy_product(scratch / "new")
    # Just after a release, the code is that release's, and an update would have nothing to install.
    with (scratch / "new/canopsis/__init__.py").open("a") as module:
        module.write("# A later build.\n")
    for release, commit in COMMITS.items():
        extract_release(commit, scratch / release)
    return scratch


@pytest.fixture(scope="module", params=VARIABLES)
def old(request, checkouts):
    """A filled site of an earlier release."""
    home = checkouts / f"of-{request.param}"
    home.mkdir()
    if AS_USER:
        shutil.chown(home, USER)
    site = OldSite(Prefix(home / "site"), free_ports())
    site.release = request.param
    try:
        site.install(site.release, *site.given())
        site.fill()
        yield site
    finally:
        if request.session.testsfailed:
            site.keep_logs()
        site.install("new", "remove", "--yes")
        shutil.rmtree(home)


@contextmanager
def sending(site):
    """Send events as an existing user during the block, and yield the response status by event id."""
    answered, stop = {}, threading.Event()

    def send():
        while not stop.wait(0.5):
            event = check("meanwhile", "sender", event_id=f"sent-{len(answered)}", connector="sender")
            with suppress(OSError, HTTPException):
                answered[event["event_id"]] = site.program.ask("POST", "events", event, site.key)[0]

    with ThreadPoolExecutor() as pool:
        sender = pool.submit(send)
        try:
            yield answered
        finally:
            stop.set()
        sender.result()


def test_the_site_to_be_upgraded_has_data_in_every_persistent_collection(old):
    with old.database() as db:
        empty = {name for name in db.list_collection_names() if db[name].find_one() is None}
    # These hold only work in progress: a message that crashes its process, an external login, the change feed.
    transient = {"trials", "departures", "news"}
    # This site has no ticket system.
    assert empty <= transient | {"tickets"}


@only_latest_release
def test_an_update_that_is_interrupted_or_refused_leaves_the_site_as_it_was(old):
    before = old.in_use()
    old.interrupt(at="  ready     canopsis")
    # Preflight must run even though everything is already built.
    assert "preflight_disk" in old.install("new", *old.given(preflight_disk_gb=1_000_000), code=1)
    with old.stopped():
        assert old.in_use() == before
        subprocess.run(["cp", "-a", old.prefix.path, old.prefix.path.with_name("copy")], check=True)
    old.assert_intact("refused")


@only_latest_release
def test_an_update_killed_after_activating_the_new_version_leaves_a_working_site(old):
    copy = old.prefix.path.with_name("copy")
    assert copy.is_dir(), "the test before this one makes it"
    try:
        old.interrupt(at="role tls")
        with old.stopped():
            link = "opt/canopsis/current"
            assert (old.prefix.path / link).readlink() != (copy / link).readlink()
        old.assert_intact("killed")
    finally:
        with old.stopped():
            shutil.rmtree(old.prefix.path)
            copy.rename(old.prefix.path)


def test_an_update_refuses_no_sender_and_keeps_every_document(old):
    with sending(old) as answered:
        old.screen = old.install("new", *old.given())
    old.assert_intact("updated")
    assert {202} <= set(answered.values()) <= {202, 503}
    stored = {event["_id"] for event in old.listed("events", connector="sender", limit=1000)}
    assert {name for name, status in answered.items() if status == 202} <= stored
    old.program.log_in("before")
    old.program.act(old.program.first("alarms?component=before&resource=flips")["_id"], "ack")
    if old.release in (RELEASE_1_1, RELEASE_1_2):
        # The next test revokes all links, and has the reports summed again.
        old_program_services.assert_report_totals_are_kept(old.program)
        old_program_services.assert_ack_link_works(old.program)


@only_latest_release
def test_documented_api_calls_and_commands_lose_no_field_in_an_update(old):
    assert old.queries - old.program.queries() == set()
    now = old.program.use("after")
    for call, had in old.answers.items():
        if call[1].endswith("/api/v2/alerts"):
            # The changelog announces the status 200, which Alertmanager's clients require.
            old.answers[call] = {field.replace("202", "200", 1) for field in had}
    missing = {call: sorted(gone) for call, had in old.answers.items() if (gone := had - now[call] - UNDOCUMENTED)}
    assert not missing, str(missing)


def test_features_specific_to_the_old_release_survive_the_update(old):
    checks = {
        SCHEMA_1: _check_schema_1,
        SCHEMA_6: _check_schema_6,
        SCHEMA_10: _check_schema_10,
        RELEASE_1_1: _check_release_1_1,
        RELEASE_1_2: _check_release_1_2,
    }
    checks[old.release](old)


def test_a_backup_from_before_the_update_restores_with_every_document(old):
    # The first two releases could not back up, so their oldest archive is the one that the migration took.
    archive = min(old.prefix.path.glob("var/backups/*.tar*"), key=lambda path: path.stat().st_mtime)
    assert old.good_json("canopsis", "backup", "verify", str(archive), "--json")["schema"] < schema.VERSION
    old.good("canopsis", "restore", str(archive), "--replace", "--revive-access")
    old.ready()
    # Everybody must log in again, because the backup may hold sessions that have been ended since.
    documents = {place: document for place, document in old.documents.items() if not place.startswith("sessions/")}
    old.assert_intact("restored", documents)


def _check_schema_1(old):
    """Check the first release's rules, names, variables and MongoDB."""
    assert "mongodb stays at 6.0" in old.screen
    assert "cannot use ahead" in old.screen
    assert "cannot use ahead" in old.good("canopsis", "status")
    assert "ahead cannot be used: pattern.component" in old.good("canopsis", "rules", "list")
    assert [rule["type"] for rule in old.listed("event-filters")] == ["break", "drop", "drop"]
    old.program.call("DELETE", "event-filters/ahead")
    assert old.one("status")["problems"] == []
    old.good("canopsis", "user", "ensure", "ops/ann", "--role", "operator")
    assert old.program.call("GET", "me", headers=old.program.log_in("ops/ann"))[0]["role"] == "operator"
    assert f"url=http://localhost:{old.port}\n" in old.prefix.etc("client.conf").read_text()


def _check_schema_6(old):
    """Check that a run repairs MongoDB 8 data touched by the first release, and keeps the previous run's variables."""
    old.program.call("GET", "me", headers=old.session)
    documents = old.program.documents()
    old.install(SCHEMA_1, "install", "mongodb")
    old.good("service", "mongodb", "stop")
    mongod = [*AS_USER, str(old.prefix.path / "opt/mongodb/current/bin/mongod")]
    assert "Wrong mongod version" in run([*mongod, "--config", str(old.prefix.etc("mongodb.conf"))], {}, 120).text
    assert "ready     mongodb 8.0" in old.install("new")
    old.assert_intact("repaired", documents)
    assert "events=60d" in old.prefix.etc("storage.conf").read_text()
    assert old.prefix.etc("variables.json").stat().st_mode & 0o077 == 0


def _check_schema_10(old):
    """Check that the third release's groups, rotas and comments still apply."""
    [follower] = old.listed("alarms", component="before-paged", resource="follower")
    assert follower["cause"]["name"] == "before-paged/cause"
    assert "before" in old.good("canopsis", "on-call")
    comments = old.program.call("GET", "entities/component:before-child/comments")
    assert [comment["message"] for comment in comments] == ["baie 4"]


def _check_release_1_1(old):
    """Check that SLA history, keyed alerts, runs, major incidents, devices and SLA proposals still apply."""
    _check_schema_10(old)
    old_program_services.assert_sla_history_is_kept(old.program)
    old_program_services.assert_definitions_still_apply(old.program)
    old_program_services.assert_alerts_close_by_key(old.program)
    old_program_incidents.assert_runbooks_continue(old.program)
    old_program_incidents.assert_incident_continues(old.program)
    old_program_incidents.assert_devices_are_kept(old.program)
    old_program_incidents.assert_open_proposal_is_kept(old.program)


def _check_release_1_2(old):
    """Check that Slack threads and accounts, covered followers and outages still apply."""
    _check_release_1_1(old)
    old_program_slack.assert_slack_button_acts_as_the_linked_user(old.program)
    old_program_slack.assert_covered_port_is_paged_when_its_switch_recovers(old.program)
    old_program_slack.assert_outage_is_kept(old.program)
