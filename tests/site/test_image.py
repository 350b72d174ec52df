"""The image of the Containerfile, built on a minimal Debian that is made here. The tests build on each other."""

import importlib.util
import os
import shlex
import subprocess
import urllib.request
from pathlib import Path

import pytest

from tests.support.checkout import ROOT, extract_release
from tests.support.servers import eventually

pytestmark = [
    pytest.mark.long,
    pytest.mark.timeout(3600),
    pytest.mark.skipif(os.geteuid() != 0, reason="only root builds the base image"),
]

# The name molecule belongs to the installed package, so the scenarios' helper is loaded by its path.
_spec = importlib.util.spec_from_file_location("scenario_hosts", ROOT / "molecule/shared/hosts.py")
hosts = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(hosts)

BASE, IMAGE, NAME = "localhost/canopsis-base:bookworm", "localhost/canopsis-test:latest", "canopsis-image-test"
FIRST_RELEASE_WITH_IMAGE, OLD_IMAGE = "fa69a03d", "localhost/canopsis-test:old"
RUN = ("run", "--hostname", "canopsis", "--stop-timeout", "120", "--volume", f"{NAME}:/opt/canopsis")


def podman(*arguments):
    return hosts.run(["podman", *map(str, arguments)]).strip()


def remove_container_and_volume():
    podman("rm", "--force", "--ignore", "--time", "0", NAME)
    podman("volume", "rm", "--force", NAME)


def build_base(folder):
    """Build a Debian with only its essential packages, and the certificates that this machine's proxy may need."""
    local_certificates = "copy-in /usr/local/share/ca-certificates /usr/local/share"
    options = ["--quiet", "--variant=minbase", f"--customize-hook={local_certificates}"]
    hosts.run(["mmdebstrap", *options, "bookworm", str(folder / "base.tar")])
    podman("import", folder / "base.tar", BASE)


def build_image(tag, checkout, folder):
    settings = hosts.pip_settings()
    lines = (f"{name.removeprefix('PIP_').lower()} = {value}\n" for name, value in settings.items())
    (folder / "pip.conf").write_text("[global]\n" + "".join(lines))
    mounts = {path: path for path in hosts.paths_of(settings.values()) if not path.startswith("/etc/ssl")}
    mounts[folder / "pip.conf"] = "/etc/pip.conf"
    volumes = [f"--volume={source}:{target}:ro" for source, target in mounts.items()]
    podman("build", "--format=docker", "--network=host", f"--build-arg=BASE={BASE}", *volumes, "--tag", tag, checkout)


@pytest.fixture(scope="module", autouse=True)
def image(tmp_path_factory):
    folder = tmp_path_factory.mktemp("image")
    hosts.use_own_settings()
    if not hosts.works(["podman", "image", "exists", BASE]):
        build_base(folder)
    hosts.fit_engine("podman", BASE)
    build_image(IMAGE, ROOT, folder)
    remove_container_and_volume()
    yield
    remove_container_and_volume()
    podman("rmi", "--ignore", IMAGE, OLD_IMAGE)


def start(*options, image=IMAGE):
    podman("rm", "--ignore", NAME)
    podman(*RUN, "--detach", "--name", NAME, *options, image)
    eventually(lambda: "Canopsis is ready" in logs() or not is_running(), 900)
    assert is_running(), logs()
    eventually(lambda: hosts.works(["podman", "healthcheck", "run", NAME]), 120)


def is_running():
    return podman("inspect", "--format={{.State.Running}}", NAME) == "true"


def logs():
    done = subprocess.run(["podman", "logs", NAME], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=True)
    return done.stdout.decode()


def inside(command):
    return podman("exec", NAME, *shlex.split(command))


def has_first_alarm():
    return "first-look" in inside("canopsis alarms")


def test_a_new_container_starts_and_opens_an_alarm_without_network_access():
    start("--network=none")
    assert "admin, password" in logs()
    inside("send-event --component first-look --state 2 --output down")
    eventually(has_first_alarm)


def test_a_second_container_on_the_volume_exits():
    with pytest.raises(hosts.UnableError, match="Another container uses this volume"):
        podman(*RUN, "--rm", IMAGE)


def test_the_health_check_fails_without_the_web_server():
    inside("service webserver stop")
    assert not hosts.works(["podman", "healthcheck", "run", NAME])


def test_stopping_shuts_the_database_down_cleanly():
    podman("stop", NAME)
    assert podman("inspect", "--format={{.State.ExitCode}}", NAME) == "0", logs()
    # mongod empties its lock file only at a clean shutdown.
    volume = podman("volume", "inspect", "--format={{.Mountpoint}}", NAME)
    assert Path(volume, "var/lib/mongodb/mongod.lock").read_text() == ""


def test_a_replacement_container_keeps_the_data_and_serves_the_published_port():
    start("--publish=127.0.0.1::8082")
    assert "role " not in logs()
    assert has_first_alarm()
    with urllib.request.urlopen(f"http://{podman('port', NAME, '8082/tcp')}/api/v1/healthz", timeout=30) as response:
        assert response.status == 200


def test_the_site_survives_a_killed_container():
    podman("kill", NAME)
    podman("wait", NAME)
    start()
    assert has_first_alarm()


def test_the_image_continues_the_site_in_a_volume_of_an_earlier_release(tmp_path):
    remove_container_and_volume()
    extract_release(FIRST_RELEASE_WITH_IMAGE, tmp_path / "old")
    build_image(OLD_IMAGE, tmp_path / "old", tmp_path)
    start("--network=none", image=OLD_IMAGE)
    inside("send-event --component first-look --state 2 --output down")
    eventually(has_first_alarm)
    assert "runbooks" not in inside("canopsis --help")
    podman("stop", NAME)

    start("--network=none")
    assert "runbooks" in inside("canopsis --help")
    assert has_first_alarm()
    inside("send-event --component second-look --state 2 --output down")
    eventually(lambda: "second-look" in inside("canopsis alarms"))
