"""The watchdog reports a full disk of the broker, and no confirmed event is lost."""

import json
import os
import shutil
import subprocess
import uuid
from contextlib import contextmanager, suppress

import pytest

from tests.site.local_site import eventually
from tests.site.watchdog.outages import await_good_minute, reported_outage

pytestmark = [pytest.mark.long, pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount a small disk")]


@pytest.fixture
def small_broker_disk(site, outside, tmp_path):
    """The folder of the broker's data, on a file system of its own."""
    folder, image, copy = site.prefix.path / "var/lib/rabbitmq", tmp_path / "disk.img", tmp_path / "copy"

    def run(*command):
        subprocess.run(command, check=True, capture_output=True)

    @contextmanager
    def data_moved():
        site.good("service", "rabbitmq-server", "stop")
        run("cp", "--archive", folder, copy)
        yield
        run("find", folder, "-mindepth", "1", "-delete")
        run("cp", "--archive", f"{copy}/.", folder)
        shutil.rmtree(copy)
        site.good("service", "rabbitmq-server", "start")
        site.ready()

    run("mkfs.ext4", "-m", "0", image, "2G")
    with data_moved():
        run("mount", "-o", "loop", image, folder)
    await_good_minute(outside[1])
    yield folder
    with data_moved():
        run("umount", "--lazy", folder)


@contextmanager
def filled(folder):
    """Take every free block of the folder's disk at once, before the broker can block its publishers."""
    filler = folder / "filler"
    try:
        with filler.open("wb", buffering=0) as file:
            for size in (1 << 26, 1 << 20, 1 << 12):
                with suppress(OSError):
                    while True:
                        os.posix_fallocate(file.fileno(), filler.stat().st_size, size)
        yield
    finally:
        filler.unlink()


def post_large_event(site, component):
    """Post a check that is larger than a disk block, and return whether the site confirmed it."""
    event = {"connector": "test", "connector_name": "disk", "component": component, "state": 0, "output": "x" * 9000}
    return site.ask("POST", "events", json.dumps(event).encode()).good


def test_a_full_disk_is_reported_and_the_site_recovers_once_it_has_room(
    site, outside, record_property, small_broker_disk
):
    with reported_outage(site, outside, record_property) as await_mail, filled(small_broker_disk):
        # The broker must try to write before it notices the full disk.
        post_large_event(site, "h")
        assert "is full" in await_mail()


def test_queued_events_survive_a_full_disk_and_a_crash_of_the_broker(site, small_broker_disk):
    component = f"queued-{uuid.uuid4()}"
    log = site.prefix.log / "rabbitmq-server.log"
    log.write_text("")
    site.good("service", "engine-cleaner", "stop")
    try:
        assert all(post_large_event(site, component) for _ in range(20))
        with filled(small_broker_disk):
            post_large_event(site, "h")
            site.kill("rabbitmq-server")
            eventually(lambda: "waiting for disk space" in log.read_text(), 60, "the broker does not start")
    finally:
        site.good("service", "engine-cleaner", "start")
    site.ready()
    eventually(lambda: len(site.listed("events", component=component)) == 20, 60, "every confirmed event is stored")
