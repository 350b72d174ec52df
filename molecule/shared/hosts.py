"""Makes and removes the hosts of a scenario, and what they need: image, network, key, secrets, packages.

`hosts.py create SCENARIO` and `hosts.py destroy SCENARIO`; create.yml and destroy.yml call it. Variables:
CANOPSIS_TEST_ENGINE (podman or docker), CANOPSIS_TEST_IMAGE, CANOPSIS_TEST_CACHE, CANOPSIS_TEST_BUNDLE.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT))
from plugins.module_utils import canopsis_secrets  # noqa: E402  the checkout is no package

CACHE = Path(os.environ.get("CANOPSIS_TEST_CACHE") or Path.home() / ".cache/canopsis-tests") / "molecule"
SETTINGS = CACHE / "containers.conf"
COMMON = ROOT / "molecule/shared/group_vars/canopsis.yml"
"""The variables of every scenario's site."""

OPT_OUTS = {"canopsis_tls": False, "canopsis_firewall": False, "canopsis_site_name": ""}
"""Scenarios about other things talk plain HTTP to single hosts, which may not change their firewall.

A scenario sets such a variable itself, or lists it in ``test_defaults`` to get the product's default.
"""

MOUNTED_BUNDLE = "/mnt/bundle"
"""Where a host finds its packages. Copying and unpacking the bundle would take a fifth of every run.

A scenario sets ``test_copies_bundle`` to get the bundle from the controller, as users do.
"""

PREFIX = "ml"
NETWORK = "canopsis-molecule"
WAIT = 60
"""Seconds to wait for a host's sshd."""

BUNDLE_MAKERS = {"el9": "bookworm"}
"""Hosts of these releases get the bundle of another, which shows that one bundle fits all systems."""

CONTAINERS_CONF = """\
[containers]
default_ulimits = ["nofile=20000:20000", "nproc=9000:9000"]
cgroupns = "private"
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
"""
"""For hosts where podman's own choice (crun, cgroups by systemd) cannot start a container."""


class UnableError(Exception):
    """A test host cannot be created. The message gives the reason and the remedy."""


def run(command: Sequence[str], text: str | None = None) -> str:
    """Run a command on this machine and return its output. A failure raises an error that includes its stderr."""
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    if done.returncode:
        raise UnableError(f"{' '.join(command)}: {done.stderr.strip() or done.stdout.strip()}")
    return done.stdout


def works(command: Sequence[str]) -> bool:
    """Return whether ``command`` succeeds."""
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


@contextmanager
def locked(name: str) -> Iterator[None]:
    """Keep scenarios that run side by side from building the same thing in the cache."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def find_engine() -> str:
    """Return podman or docker. Raises UnableError when neither is installed."""
    names = [os.environ["CANOPSIS_TEST_ENGINE"]] if "CANOPSIS_TEST_ENGINE" in os.environ else ["podman", "docker"]
    for name in names:
        if shutil.which(name):
            return name
    raise UnableError(f"no {' or '.join(names)} here: sudo apt-get install --no-install-recommends podman")


@locked("image")
def find_image(engine: str, release: str) -> str:
    """Return the configured image, or the image of ``release``, which is built if it is missing."""
    named = os.environ.get("CANOPSIS_TEST_IMAGE")
    image = named or f"localhost/canopsis-host:{release}"
    if not named and not works([engine, "image", "inspect", image]):
        run([str(ROOT / "molecule/images/build.sh"), release])
    return image


def use_own_settings() -> None:
    """Let podman use the configuration that an earlier run found to be needed."""
    if SETTINGS.exists():
        os.environ.setdefault("CONTAINERS_CONF", str(SETTINGS))


def fit_engine(engine: str, image: str) -> None:
    """Switch podman to the fallback configuration if its default cannot start a container. Raises UnableError."""
    trial = [engine, "run", "--rm", image, "/bin/true"]
    if works(trial):
        return
    if engine == "podman":
        SETTINGS.parent.mkdir(parents=True, exist_ok=True)
        SETTINGS.write_text(CONTAINERS_CONF)
        os.environ["CONTAINERS_CONF"] = str(SETTINGS)
    run(trial)


def settle_engine(releases: Iterable[str]) -> tuple[str, dict[str, str]]:
    """Return a working container engine and the image of each release."""
    engine = find_engine()
    use_own_settings()
    images = {release: find_image(engine, release) for release in sorted(set(releases))}
    fit_engine(engine, next(iter(images.values())))
    return engine, images


@locked("key")
def find_key() -> Path:
    """Return the private key that logs in to test hosts, made once."""
    key = CACHE / "key"
    if not key.exists():
        run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "canopsis-test", "-f", str(key)])
    return key


# --- packages -----------------------------------------------------------------------------------


def pip_settings() -> dict[str, str]:
    """Return pip's settings of this machine as environment variables."""
    lines = run([sys.executable, "-m", "pip", "config", "list"]).splitlines()
    pairs = [line.partition("=") for line in lines]
    return {f"PIP_{name.rpartition('.')[2].replace('-', '_').upper()}": value.strip("'\"") for name, _, value in pairs}


def paths_of(values: Iterable[str]) -> Iterator[str]:
    """Yield the local paths that the settings refer to. For a file-based index, yield its entire folder."""
    for word in " ".join(values).replace("\\n", " ").split():
        path = Path(word.removeprefix("file://"))
        if path.is_absolute() and path.exists():
            yield str(path.parent if word.startswith("file://") else path)


def trust() -> dict[str, str]:
    """Return the folders of trusted certificates, which a proxy of this machine may need."""
    folders = ("/etc/ssl/certs", "/usr/local/share/ca-certificates")
    return {folder: folder for folder in folders if Path(folder).exists()}


def pins(checkout: Path) -> str:
    """Return a digest of the files that determine a bundle's contents."""
    files = sorted((checkout / "packages").rglob("*"))
    files += [checkout / "requirements" / f"{name}.txt" for name in ("build", "deploy", "runner", "runtime")]
    # An earlier release has no requirements for the runner.
    return hashlib.sha256(b"".join(path.read_bytes() for path in files if path.is_file())).hexdigest()[:12]


@locked("bundle")
def make_bundle(engine: str, image: str, release: str, checkout: Path = ROOT, packages: Sequence[str] = ()) -> Path:
    """Return the bundle of ``packages``, or the usual ones, for ``release``.

    They are fetched in a container of the image whenever their pins change.
    """
    kind = ".".join([release, *([checkout.name] if checkout != ROOT else []), *packages])
    given = os.environ.get("CANOPSIS_TEST_BUNDLE") if kind == release else ""
    bundle = Path(given or CACHE / f"bundle-{kind}-{pins(checkout)}.tar")
    if bundle.exists():
        return bundle
    for older in CACHE.glob(f"bundle-{kind}-*.tar"):
        older.unlink()
        shutil.rmtree(older.with_suffix(".unpacked"), ignore_errors=True)
    settings = pip_settings() | {name: value for name, value in os.environ.items() if name.startswith("SSL_")}
    mounts = {path: path for path in paths_of(settings.values()) if not path.startswith("/etc/ssl/certs")} | trust()
    command = [engine, "run", "--rm", "--network", "host", "--env", "CANOPSIS_REUSE_DOWNLOADS"]
    prefixes = os.environ.get("CANOPSIS_REUSE_DOWNLOADS", "").split(":")
    mounts |= {path: path for path in paths_of(f"{prefix}/var/cache/packages/pinned" for prefix in prefixes)}
    command += [word for path in mounts for word in ("--volume", f"{path}:{path}:ro")]
    command += ["--volume", f"{checkout}:/source:ro", "--volume", f"{CACHE}:/out"]
    command += [word for name, value in settings.items() for word in ("--env", f"{name}={value}")]
    options = ["--prefix", "/srv/prefix", "--output", f"/out/making-{kind}.tar"]
    run([*command, image, "/source/build-install.sh", "bundle", *packages, *options])
    (CACHE / f"making-{kind}.tar").rename(bundle)
    return bundle


@locked("bundle")
def unpack_bundle(bundle: Path) -> Path:
    """Return a folder with the files of ``bundle``."""
    folder = CACHE / bundle.with_suffix(".unpacked").name
    if not folder.exists():
        partial = folder.with_suffix(".part")
        partial.mkdir(exist_ok=True)
        run(["tar", "--extract", "--no-same-owner", "--file", str(bundle), "--directory", str(partial)])
        run(["chmod", "--recursive", "a+rX", str(partial)])
        partial.rename(folder)
    return folder


# --- hosts --------------------------------------------------------------------------------------


def scenario_folder(scenario: str) -> Path:
    """Return a scenario's folder. Raises UnableError when there is none."""
    folder = ROOT / "molecule" / scenario
    if not (folder / "inventory/hosts.yml").exists():
        raise UnableError(f"no scenario {scenario} in {folder.parent}")
    return folder


def inventory_of(scenario: str) -> dict[str, Any]:
    """Return the inventory of a scenario as it is written."""
    text = (scenario_folder(scenario) / "inventory/hosts.yml").read_text()
    inventory: dict[str, Any] = yaml.safe_load(text)
    return inventory


def hosts_of(inventory: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the hosts below the group canopsis and those of the group spare, in their order, with their variables."""
    by_name: dict[str, dict[str, Any]] = {}
    for group in [*inventory["canopsis"]["children"].values(), inventory.get("spare") or {}]:
        for name, variables in group.get("hosts", {}).items():
            by_name.setdefault(name, {}).update(variables or {})
    return by_name


def releases_of(inventory: dict[str, Any]) -> dict[str, str]:
    """Return the release of each host: its ``test_release``, the inventory's default, or bookworm."""
    common = inventory["canopsis"].get("vars", {}).get("test_release", "bookworm")
    return {name: variables.get("test_release", common) for name, variables in hosts_of(inventory).items()}


def refuse_one_for_all(releases: set[str]) -> None:
    """Raise UnableError if a single image or bundle is configured for hosts of different releases."""
    named = [name for name in ("CANOPSIS_TEST_IMAGE", "CANOPSIS_TEST_BUNDLE") if os.environ.get(name)]
    if named and len(releases) > 1:
        raise UnableError(f"the hosts are of {' and '.join(sorted(releases))}: unset {' and '.join(named)}")


def container_of(scenario: str, host: str) -> str:
    """Return the name of the container that is ``host``."""
    return f"{PREFIX}-{scenario}-{host}"


def start_host(engine: str, image: str, scenario: str, host: str, *, packages: Path | None) -> int:
    """Start a fresh container as ``host`` and return the port of its sshd on 127.0.0.1.

    A host with ``test_ip`` keeps that address after a reboot, and may change its own addresses and firewall.
    """
    name = container_of(scenario, host)
    subprocess.run([engine, "rm", "--force", name], capture_output=True, check=False)
    systemd = ["--systemd=always"] if engine == "podman" else ["--privileged", "--cgroupns=private", "--tmpfs=/run"]
    network = ["--network", f"{NETWORK}-{scenario}", "--network-alias", host]
    if ip := hosts_of(inventory_of(scenario)).get(host, {}).get("test_ip"):
        network += ["--ip", ip, "--cap-add", "NET_ADMIN", "--cap-add", "NET_RAW"]
    command = [engine, "run", "--detach", *systemd, *network, "--name", name, "--hostname", host]
    if packages:
        command += ["--volume", f"{packages}:{MOUNTED_BUNDLE}:ro"]
    # A reboot ends the container. One that was killed stays off.
    run([*command, "--restart", "always", "--publish", "127.0.0.1::22", image, "/lib/systemd/systemd"])
    public = find_key().with_suffix(".pub").read_text()
    script = "mkdir -p -m 700 /root/.ssh && cat >/root/.ssh/authorized_keys"
    run([engine, "exec", "--interactive", name, "/bin/sh", "-c", script], text=public)
    return int(run([engine, "port", name, "22/tcp"]).splitlines()[0].rpartition(":")[2])


def first_process(engine: str, scenario: str, host: str) -> int:
    """Return the pid of the init process of ``host`` on this machine."""
    return int(run([engine, "inspect", "--format", "{{.State.Pid}}", container_of(scenario, host)]))


def await_ssh(port: int) -> None:
    """Return when sshd answers on ``port``. Raises UnableError after WAIT seconds."""
    pause = threading.Event()
    for _ in range(WAIT * 4):
        if works(["ssh", *SSH_OPTIONS, "-i", str(find_key()), "-p", str(port), "root@127.0.0.1", "true"]):
            return
        pause.wait(0.25)
    raise UnableError(f"sshd on 127.0.0.1:{port} did not answer within {WAIT} s")


SSH_OPTIONS = ("-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-oLogLevel=ERROR", "-oConnectTimeout=2")


def connection(port: int) -> dict[str, Any]:
    """Return how Ansible reaches a host."""
    return {
        "ansible_host": "127.0.0.1",
        "ansible_port": port,
        "ansible_user": "root",
        "ansible_ssh_private_key_file": str(find_key()),
        # As in ansible.cfg, without compression: that takes half a minute for each copy of the bundle.
        "ansible_ssh_args": "-o ControlMaster=auto -o ControlPersist=60s -o ServerAliveInterval=10",
        "ansible_ssh_common_args": " ".join(SSH_OPTIONS[:3]),
    }


def write(path: Path, text: str) -> None:
    """Write a file that only its owner reads."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o600)


def create(scenario: str, saved_images: dict[str, str] | None = None) -> None:
    """Make the hosts of ``scenario`` and what its inventory lacks: connections, common variables and secrets."""
    releases = releases_of(inventory_of(scenario))
    refuse_one_for_all(set(releases.values()))
    makers = {release: BUNDLE_MAKERS.get(release, release) for release in releases.values()}
    engine, images = settle_engine([*makers, *makers.values()])
    bundles = {release: make_bundle(engine, images[maker], maker) for release, maker in makers.items()}
    if not works([engine, "network", "inspect", f"{NETWORK}-{scenario}"]):
        subnet = inventory_of(scenario)["canopsis"].get("vars", {}).get("test_subnet")
        run([engine, "network", "create", *(["--subnet", subnet] if subnet else []), f"{NETWORK}-{scenario}"])
    folder = scenario_folder(scenario) / "inventory"
    image_by_host = saved_images or {host: images[release] for host, release in releases.items()}
    copies_bundle = inventory_of(scenario)["canopsis"].get("vars", {}).get("test_copies_bundle", False)
    ports = {}
    for host, image in image_by_host.items():
        packages = None if copies_bundle else unpack_bundle(bundles[releases[host]])
        ports[host] = start_host(engine, image, scenario, host, packages=packages)
    for host, port in ports.items():
        source = (
            {"canopsis_bundle": str(bundles[releases[host]])} if copies_bundle else {"canopsis_from": MOUNTED_BUNDLE}
        )
        variables = connection(port) | source | {"test_pid": first_process(engine, scenario, host)}
        write(folder / "host_vars" / f"{host}.yml", yaml.safe_dump(variables))
        await_ssh(port)
    secrets = {name: canopsis_secrets.KINDS[kind](os.urandom) for name, kind in all_secrets().items()}
    write(folder / "group_vars/canopsis/secrets.yml", canopsis_secrets.render(secrets))
    write(folder / "group_vars/canopsis/main.yml", COMMON.read_text() + opt_outs_of(inventory_of(scenario)))


def opt_outs_of(inventory: dict[str, Any]) -> str:
    """Return the lines of YAML with the ``OPT_OUTS`` that apply to a scenario."""
    variables = inventory["canopsis"].get("vars", {})
    decided = {*variables, *variables.get("test_defaults", ())}
    return "".join(yaml.safe_dump({name: value}) for name, value in OPT_OUTS.items() if name not in decided)


def all_secrets() -> dict[str, str]:
    """Return the kind of each secret of a site, by name."""
    return canopsis_secrets.names_for(canopsis_secrets.SECRETS)


def destroy(scenario: str) -> None:
    """Remove the hosts of ``scenario`` and the files that ``create`` wrote."""
    engine = find_engine()
    use_own_settings()
    for host in hosts_of(inventory_of(scenario)):
        subprocess.run([engine, "rm", "--force", container_of(scenario, host)], capture_output=True, check=False)
    subprocess.run([engine, "network", "rm", f"{NETWORK}-{scenario}"], capture_output=True, check=False)
    folder = scenario_folder(scenario) / "inventory"
    for made in ("host_vars", "group_vars"):
        shutil.rmtree(folder / made, ignore_errors=True)


def main() -> int:
    """Run the requested action. On failure, print the reason and return 1."""
    verbs = {"create": create, "destroy": destroy}
    if len(sys.argv) != 3 or sys.argv[1] not in verbs:
        sys.stderr.write("usage: hosts.py create|destroy SCENARIO\n")
        return 2
    try:
        verbs[sys.argv[1]](sys.argv[2])
    except UnableError as error:
        sys.stderr.write(f"hosts.py: {error}\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
