"""Metrics fill a small disk that MongoDB and RabbitMQ share. The site has its default settings."""

import base64
import json
import os
import random
import shutil
import subprocess
from contextlib import ExitStack

import pytest
from aiosmtpd.controller import Controller

from tests.site.local_site import HOST, eventually
from tests.support.inbox import Inbox
from tests.support.receiver import Receiver
from tests.support.servers import free_port

pytestmark = [pytest.mark.long, pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount a small disk")]

MB = 1_000_000
FREE_AT_FIRST = 2300 * MB
DATA_FOLDERS = ("var/lib/mongodb", "var/lib/rabbitmq")
SOURCE = {"connector": "test", "connector_name": "disk"}

ALERTS = 100
POSTS_PER_ALERT = 3
"""Each post takes over 10 MB with the oplog, so together they are more than the disk can hold."""


def run(*command):
    subprocess.run(command, check=True, capture_output=True)


def leave_free(disk, free):
    run("mount", "-o", f"remount,size={shutil.disk_usage(disk).used + free}", disk)


@pytest.fixture
def small_disk(site, tmp_path):
    """A file system with copies of both servers' data. Afterwards, the site continues with the originals."""
    with ExitStack() as undo:
        site.good("hypcontrol", "stop")
        undo.callback(site.ready)
        undo.callback(site.good, "hypcontrol", "start")
        run("mount", "-t", "tmpfs", "-o", "size=8G", "tmpfs", tmp_path)
        undo.callback(run, "umount", "--lazy", tmp_path)
        for folder in (site.prefix.path / name for name in DATA_FOLDERS):
            run("cp", "--archive", folder, tmp_path)
            run("mount", "--bind", tmp_path / folder.name, folder)
            undo.callback(run, "umount", "--lazy", folder)
        undo.callback(site.good, "hypcontrol", "stop")
        site.good("hypcontrol", "start")
        site.ready()
        leave_free(tmp_path, FREE_AT_FIRST)
        yield tmp_path


@pytest.fixture
def recipients(site, small_disk):  # noqa: ARG001 - the settings must go to the copy of the database
    """The pager of critical alerts, and the mails of the fallback."""
    pager, smtp = Receiver(), Controller(Inbox(), hostname=HOST, port=free_port())
    smtp.start()
    items = {
        "mail-servers/default": {"host": HOST, "port": smtp.port, "security": "none", "sender": "c@example.org"},
        "notification-settings/default": {"fallback": ["boss@example.org"]},
        "receivers/pager": {"notifier": "webhook", "settings": {"url": pager.url}, "per_minute": 600},
        "notification-rules/critical": {"pattern": {"state": 2, "resource": "database"}, "to": ["pager"]},
    }
    for path, item in items.items():
        response = site.ask("PUT", path, json.dumps(item).encode())
        assert response.good, response.json()
    yield pager, smtp.handler.mails
    pager.close()
    smtp.stop()


def build_metrics():
    """Return a post of 12,000 points. Their long, random names do not compress, so few of them fill a disk."""
    generator = random.Random(1)
    events = []
    for number in range(24):
        names = [base64.urlsafe_b64encode(generator.randbytes(186)).decode() for _ in range(500)]
        points = [{"metric": name, "value": 1} for name in names]
        events.append(SOURCE | {"event_type": "perf", "component": f"noisy{number}", "perf_data_array": points})
    return json.dumps(events).encode()


def post(site, body, what):
    eventually(lambda: site.ask("POST", "events", body).good, 120, f"the site accepts {what}")


def post_load(site, value):
    event = SOURCE | {"event_type": "perf", "component": "web1", "perf_data": f"load={value}"}
    post(site, json.dumps(event).encode(), "a metric")


def stored_loads(site):
    # A search by component scans the whole log, and returns only a part after one second. The entity has an index.
    return {event["perf_data_array"][0]["value"] for event in site.listed("events", entity_id="component:web1")}


def test_every_critical_alert_pages_while_metrics_fill_the_disk_and_the_site_recovers_once_it_has_space(
    site, small_disk, recipients, record_property
):
    pager, mails = recipients
    post_load(site, 1)
    eventually(lambda: stored_loads(site) == {1}, 60, "a metric is stored before the shortage")
    metrics, hosts = build_metrics(), {f"db{number:03}" for number in range(ALERTS)}
    least_free = FREE_AT_FIRST
    for host in sorted(hosts):
        for _ in range(POSTS_PER_ALERT):
            post(site, metrics, f"metrics before the alert of {host}")
        alert = SOURCE | {"component": host, "resource": "database", "state": 2}
        post(site, json.dumps(alert).encode(), f"the alert of {host}")
        least_free = min(least_free, shutil.disk_usage(small_disk).free)
    record_property("least free MB", least_free // MB)

    def unpaged():
        pages = json.dumps(pager.bodies)
        return {host for host in hosts if host not in pages}

    eventually(lambda: not unpaged(), 180, "every alert pages")
    post_load(site, 2)
    status = site.command("canopsis", "status")
    assert (status.code, "metrics and unchanged results" in status.text) == (1, True), status.text
    eventually(lambda: mails, 240, "the fallback gets a mail")

    leave_free(small_disk, 4000 * MB)
    eventually(lambda: len(mails) > 1, 120, "the fallback learns of the recovery")
    assert [mail["Subject"] for mail in mails] == [
        "CRITICAL Canopsis is running out of disk space",
        "Resolved: Canopsis has disk space again",
    ]
    post_load(site, 3)
    eventually(lambda: 3 in stored_loads(site), 60, "metrics are stored again")
    assert stored_loads(site) == {1, 3}
    assert site.one("status")["healthy"]
