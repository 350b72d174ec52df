"""The real build system: packages install atomically, are skipped when current, and are removed completely."""

import hashlib
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from canopsis import __version__
from tests.site.building import CHECKOUT, Builder, change, change_comment, copy_checkout, leftovers, tree
from tests.site.local_site import free_ports
from tests.support.own_wheels import make_wheel

pytestmark = pytest.mark.long

SMALL = ("collectd-libs", "collectd")
SERVERS = ("mongodb", "erlang", "rabbitmq-server", *SMALL)
ALL = (*SERVERS, "python3.15", "canopsis", "controller", "ansible-runner")
GIVEN = "CANOPSIS_TEST_BUNDLE"
ROOT = os.geteuid() == 0
NOBODY = 65534
PORTS = range(21440, 21446)
NOWHERE = {"PIP_INDEX_URL": "http://127.0.0.1:9/simple", "PIP_CONFIG_FILE": "/dev/null", "PIP_RETRIES": "0"}


@pytest.fixture(scope="module")
def bundle(scratch, checkout):
    """A bundle of all packages, fetched once from the real sources unless an existing one is configured."""
    if given := os.environ.get(GIVEN, ""):
        return Path(given)
    archive = scratch / "bundle.tar"
    Builder(checkout, scratch / "fetched").do("bundle", "--output", str(archive))
    return archive


@pytest.fixture(scope="module")
def folder(scratch, bundle):
    """The bundle, unpacked."""
    target = scratch / "unpacked"
    target.mkdir()
    subprocess.run(["tar", "-xf", bundle, "-C", target], check=True)
    return target


@pytest.fixture(scope="module")
def full(scratch, checkout, bundle):
    """A prefix with every package installed from the bundle, without network access if this user can disable it."""
    cut = ("unshare", "-n") if ROOT else ()
    builder = Builder(checkout, scratch / "full", bundle, cut, NOWHERE)
    builder.do("install", *ALL)
    return builder


@pytest.fixture
def small(scratch, folder):
    """A fresh prefix and a checkout of its own, fed from the unpacked bundle."""
    place = Path(tempfile.mkdtemp(dir=scratch))
    place.chmod(0o755)
    yield Builder(copy_checkout(place / "checkout"), place / "prefix", folder)
    shutil.rmtree(place)


def test_every_package_runs_from_its_install_path(full):
    """The servers and commands start by their stable paths, without root and without system packages."""
    assert "db version v8.0" in full.tool("opt/mongodb/current/bin/mongod", "--version")
    assert "collectd" in full.tool("opt/collectd/current/sbin/collectd", "-h")
    assert full.tool("opt/controller/current/bin/ansible-playbook", "--version").startswith(
        "ansible-playbook [core 2.22"
    )
    assert "usage: canopsis" in full.tool("bin/canopsis", "--help")
    root = full.tool("opt/erlang/current/bin/erl", "-noshell", "-eval", "io:format(code:root_dir()),halt().")
    assert Path(root).is_relative_to((full.prefix / "opt/erlang/current").resolve())


@pytest.mark.parametrize(("kernel", "kept"), [("6.12.57+deb13-amd64", 0), ("6.19.0", 1), ("7.0.0-30-generic", 1)])
def test_mongod_gets_the_rseq_setting_that_its_kernel_needs(full, tmp_path, kernel, kept):
    """From Linux 6.19, mongod starts only with glibc's restartable sequences. On older kernels, they slow it down."""
    programs = {"bin/uname": f"echo {kernel}", "libexec/mongod": 'echo "$GLIBC_TUNABLES"'}
    for name, text in programs.items():
        program = tmp_path / name
        program.parent.mkdir()
        program.write_text(f"#!/bin/sh\n{text}\n")
        program.chmod(0o755)
    shutil.copy(full.prefix / "opt/mongodb/current/bin/mongod", tmp_path / "bin")
    path = f"{tmp_path}/bin:{os.environ['PATH']}"
    done = subprocess.run([tmp_path / "bin/mongod"], env={"PATH": path}, capture_output=True, text=True, check=True)
    assert done.stdout == f"glibc.pthread.rseq={kept}\n"


def test_plugins_of_collectd_find_their_libraries(full, tmp_path):
    """The amqp plugin loads: its libraries come out of the prefix."""
    config = tmp_path / "collectd.conf"
    lib, share = (full.prefix / "opt/collectd/current" / part for part in ("lib/collectd", "share/collectd/types.db"))
    config.write_text(f'BaseDir "{tmp_path}"\nPluginDir "{lib}"\nTypesDB "{share}"\nLoadPlugin amqp\nLoadPlugin cpu\n')
    command: list[str | Path] = [full.prefix / "opt/collectd/current/sbin/collectd", "-C", config, "-T"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "ERROR" not in done.stderr.upper()


def test_a_second_run_changes_nothing(full):
    """Current packages are left alone, and nothing is written."""
    before, records = tree(full.prefix), (full.prefix / "var/lib/packages/erlang.info").read_text()
    offline = Builder(full.checkout, full.prefix, None, full.before, full.env)
    output = offline.do("install", *ALL)
    assert output.count("current") == len(ALL)
    assert tree(full.prefix) == before
    assert (full.prefix / "var/lib/packages/erlang.info").read_text() == records


def test_list_says_what_is_installed(full):
    """``list --json`` names each package with its version and what it needs."""
    rows = {row["name"]: row for row in json.loads(full.do("list", "--json"))}
    assert set(rows) == set(ALL)
    assert all(row["installed"] for row in rows.values())
    assert rows["collectd"]["requires"] == "collectd-libs"
    assert rows["mongodb"]["version"] == full.current("mongodb")
    assert full.current("mongodb") in full.do("list")


def test_the_package_record_lists_every_installed_file(full):
    """``.files`` lists exactly the contents of opt/ and bin/."""
    recorded: set[str] = set()
    for name in ALL:
        lines = (full.prefix / f"var/lib/packages/{name}.files").read_text().splitlines()
        recorded |= {line.rstrip("/") for line in lines if "__pycache__" not in line}
    laid = {path for path in tree(full.prefix) if path.startswith(("opt/", "bin/"))}
    assert laid - {f"opt/{name}" for name in ALL} == recorded


@pytest.mark.parametrize("command", ["canopsis", "service", "hypcontrol", "send-event"])
def test_symlinked_commands_still_find_their_installation_prefix(full, tmp_path, command):
    """A link to a command from anywhere sets CANOPSIS_PREFIX to the prefix the command belongs to."""
    link = tmp_path / command
    link.symlink_to(full.prefix / "bin" / command)
    trace = subprocess.run(["sh", "-x", link, "--help"], capture_output=True, text=True, check=False).stderr
    assert f"CANOPSIS_PREFIX={full.prefix}" in trace, trace


def test_the_packaged_broker_starts_and_frees_all_its_ports_when_stopped(full, tmp_path):
    """The wrapper reads rabbitmq-env.conf, starts broker and port mapper, and ends both."""
    base = free_ports()
    settings, ports = tmp_path / "rabbitmq-env.conf", (base, base + 1, base + 2)
    settings.write_text(
        f"NODENAME=packages@localhost\nNODE_PORT={ports[0]}\nRABBITMQ_DIST_PORT={ports[1]}\nERL_EPMD_PORT={ports[2]}\n"
        f"ERL_EPMD_ADDRESS=127.0.0.1\nMNESIA_BASE={tmp_path}/mnesia\nLOG_BASE={tmp_path}/log\n"
    )
    env = {**os.environ, "RABBITMQ_CONF_ENV_FILE": str(settings)}
    with subprocess.Popen([full.prefix / "bin/rabbitmq-server-wrapper"], env=env, stdout=subprocess.PIPE) as broker:
        ask: list[str | Path] = [full.prefix / "bin/rabbitmqctl", "--timeout", "60", "await_startup"]
        try:
            assert broker.stdout is not None
            for line in broker.stdout:
                if b"completed with" in line:
                    break
            subprocess.run(ask, env=env, check=True, capture_output=True)
        finally:
            broker.terminate()
            assert broker.wait(60) == 0
    for port in ports:
        with socket.socket() as probe:
            assert probe.connect_ex(("127.0.0.1", port)) != 0, port
    shutil.rmtree(full.prefix / "var/lib/rabbitmq", ignore_errors=True)


def test_a_prefix_keeps_the_servers_of_debian_until_it_is_asked_to_move(small):
    small.do("install", "rabbitmq-server", "--servers", "debian")
    debian_release = small.current("rabbitmq-server")
    small.do("update")
    assert small.current("rabbitmq-server") == debian_release
    small.do("update", "--servers", "conda-forge")
    small.do("install", "rabbitmq-server")
    assert small.current("rabbitmq-server").startswith("4.2.")


def test_the_broker_of_the_host_is_copied_into_the_prefix(small):
    host = Builder(small.checkout, small.prefix.with_name("host"), small.source)
    host.do("install", "rabbitmq-server", "--servers", "debian")
    version = host.current("rabbitmq-server").partition("-")[0]
    path = f"{host.prefix}/opt/erlang/current/bin:{host.prefix}/opt/rabbitmq-server/current/server/sbin:/usr/bin:/bin"
    Builder(small.checkout, small.prefix, env={"PATH": path}).do("install", "rabbitmq-server", "--servers", "system")
    shutil.rmtree(host.prefix)
    assert small.current("rabbitmq-server").startswith(f"{version}-")
    assert small.tool("bin/rabbitmqctl", "version").strip() == version


def test_remove_leaves_no_trace(small):
    """The prefix returns to its earlier state, including unrelated files."""
    small.prefix.mkdir()
    (small.prefix / "etc").mkdir()
    (small.prefix / "etc" / "mine").write_text("kept")
    before = tree(small.prefix)
    small.do("install", *SMALL, "erlang")
    removal = Builder(small.checkout, small.prefix)
    assert "absent" in removal.do("remove", "mongodb")
    removal.do("remove", "collectd", "collectd-libs", "erlang")
    assert tree(small.prefix) - {"var"} == before


def test_remove_refuses_a_package_that_another_one_depends_on(small):
    small.do("install", "collectd")
    before = tree(small.prefix)
    removal = Builder(small.checkout, small.prefix)
    assert "collectd needs collectd-libs" in removal.fails("remove", "collectd-libs")
    assert tree(small.prefix) == before


def test_an_update_can_be_rolled_back_and_applied_again(small):
    """``update --back`` activates the previous version until the next ``update``."""
    small.do("install", *SMALL)
    first = small.current("collectd")
    change(small.checkout, "collectd")
    small.do("update", "collectd")
    second = small.current("collectd")
    assert second != first
    assert small.prefix.joinpath("opt/collectd", first).is_dir()
    small.do("update", "--back", "collectd")
    assert small.current("collectd") == first
    small.do("install", "collectd")
    assert small.current("collectd") == first, "install must not undo what an operator took back"
    small.do("update", "collectd")
    assert small.current("collectd") == second
    assert leftovers(small.prefix) == set()


def test_a_rebuild_with_identical_files_does_not_change_the_active_release(small):
    """A server restarts when the name of its release changes."""
    small.do("install", *SMALL)
    first = small.current("collectd")
    change_comment(small.checkout, "collectd")
    assert f"offered   collectd {first}\n" in small.do("build", "--newest", "collectd")
    small.do("install", "collectd")
    assert small.current("collectd") == first
    assert "current   collectd " in small.do("install", "collectd")
    assert leftovers(small.prefix) == set()


def test_only_the_current_and_previous_versions_are_kept(small):
    for _ in range(3):
        small.do("install", "collectd-libs")
        change(small.checkout, "collectd-libs")
    small.do("install", "collectd-libs")
    folders = [path for path in (small.prefix / "opt/collectd-libs").iterdir() if not path.is_symlink()]
    assert len(folders) == 2


def test_a_rollback_without_a_previous_version_is_an_error(small):
    """A package without an earlier version, and one that is not installed, are refused."""
    assert "collectd is not installed" in small.fails("update", "--back", "collectd")
    small.do("install", "collectd-libs")
    assert "no version before" in small.fails("update", "--back", "collectd-libs")


def test_build_prepares_a_version_without_activating_it(small):
    """Only ``install`` activates the version that ``build`` prepares."""
    small.do("install", *SMALL)
    first = small.current("collectd")
    change(small.checkout, "collectd")
    assert "built     collectd" in small.do("build", "collectd")
    assert small.current("collectd") == first
    assert "built     collectd" not in small.do("install", "collectd")
    assert small.current("collectd") != first


def test_changed_source_code_installs_a_new_canopsis_version(small):
    """The canopsis package is built from the checkout beside the script, even when a bundle is used.

    The site's custom packages are installed into each version.
    """
    make_own_wheel(small.prefix / "etc/packages")
    module = small.checkout / "canopsis" / "errors.py"
    small.do("install", "canopsis")
    assert "A component is counted up to this." in small.tool("bin/canopsis", "config", "explain", "engine:tally.most")
    first = small.current("canopsis")
    module.write_text(module.read_text() + "\nCHANGED = True\n")
    small.do("install", "canopsis")
    second = small.current("canopsis")
    assert second != first
    laid = next((small.prefix / "opt/canopsis/current/lib").rglob("canopsis/errors.py"))
    assert "CHANGED = True" in laid.read_text()
    assert "A component is counted up to this." in small.tool("bin/canopsis", "config", "explain", "engine:tally.most")
    assert "current   canopsis" in small.do("install", "canopsis")


def test_canopsis_is_named_after_the_checkout_when_the_bundle_is_older(small):
    module = small.checkout / "canopsis" / "__init__.py"
    module.write_text(module.read_text().replace(__version__, "99.0.0"))
    small.do("install", "canopsis")
    assert small.current("canopsis").startswith("99.0.0-")


def test_a_missing_file_is_repaired(small):
    """A second install restores deleted files and skips intact packages."""
    small.do("install", *SMALL)
    wanted = tree(small.prefix)
    (small.prefix / "opt/collectd/current/share/collectd/types.db").unlink()
    output = small.do("install", *SMALL)
    assert "current   collectd-libs" in output
    assert tree(small.prefix) == wanted
    (small.prefix / "opt/collectd/current").unlink()
    small.do("install", *SMALL)
    assert tree(small.prefix) == wanted


def make_own_wheel(folder: Path):
    """Make a wheel with the engine that the documentation shows."""
    page = (CHECKOUT / "docs/extending.md").read_text().split("## Options and memory of an engine")[1]
    code = page.split("```python\n")[1].split("```")[0]
    make_wheel(folder, "ours", "1.0", code, needs="canopsis", points="[canopsis.engines]\ntally = ours:MANIFEST\n")


def _spoil(source: Path, target: Path, pattern: str) -> tuple[Path, str]:
    """Copy a bundle with one wrong byte in the file that matches ``pattern``; return the copy and the file's name."""
    shutil.copytree(source, target)
    (file,) = target.glob(pattern)
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 1
    file.write_bytes(content)
    return target, file.name


def test_a_bundle_file_with_a_wrong_checksum_is_rejected_by_name(small, tmp_path):
    """One wrong byte in a bundle: the error names the file and the bundle, the prefix stays as it was."""
    assert small.source is not None
    damaged, name = _spoil(small.source, tmp_path / "damaged", "pinned/collectd-core_*.deb")
    small.do("install", "collectd-libs")
    before = tree(small.prefix)
    output = Builder(small.checkout, small.prefix, damaged).fails("install", "collectd")
    assert f"{name} in {damaged} is damaged: its SHA-256" in output
    assert tree(small.prefix) == before


@pytest.mark.parametrize("verb", ["install", "build", "update"])
def test_one_damaged_file_prevents_installing_any_package_of_the_run(small, tmp_path, verb):
    """If the last package is damaged or incomplete, the earlier ones are not installed either."""
    assert small.source is not None
    damaged, name = _spoil(small.source, tmp_path / "damaged", "kombu-*.whl")
    first = Builder(small.checkout, small.prefix, damaged)
    assert f"{name} in {damaged} is damaged" in first.fails(verb, "collectd-libs", "canopsis")
    (damaged / name).unlink()
    assert f"{name} is missing in {damaged}" in first.fails(verb, "collectd-libs", "canopsis")
    assert not (small.prefix / "opt").exists()
    assert leftovers(small.prefix) == set()
    first.do(verb, "collectd-libs")


def test_a_file_of_conda_forge_that_is_not_the_pinned_one_is_refused(small):
    control = small.checkout / "packages/mongodb/conda-forge.lock"
    text, changed = re.subn(r"(libgcc-\S+)#[0-9a-f]{4}", r"\1#0000", control.read_text())
    assert changed == 1
    control.write_text(text)
    assert "does not have the SHA-256" in Builder(small.checkout, small.prefix).fails("install", "mongodb")
    assert small.current("mongodb") == ""


def test_mongodb_is_not_updated_if_the_new_version_cannot_read_its_data(small):
    small.do("install", "mongodb")
    before = small.current("mongodb")
    change(small.checkout, "mongodb")
    data = small.prefix / "var/lib/mongodb/WiredTiger.turtle"
    data.parent.mkdir(parents=True)
    data.write_text("WiredTiger version\nmajor=10,minor=0,patch=2\n")
    for verb in ("install", "update"):
        assert f"stays at {before}" in small.do(verb, "mongodb")
        assert small.current("mongodb") == before
    data.write_text("WiredTiger version\nmajor=11,minor=2,patch=0\n")
    small.do("install", "mongodb")
    assert small.current("mongodb") != before


@pytest.mark.parametrize("share", [0.0, 0.3, 0.9])
def test_a_truncated_bundle_changes_nothing(small, bundle, tmp_path, share):
    """A truncated archive is rejected before anything is installed."""
    part = tmp_path / "part.tar"
    with bundle.open("rb") as source:
        part.write_bytes(source.read(int(bundle.stat().st_size * share)))
    output = Builder(small.checkout, small.prefix, part).fails("install", *SERVERS)
    assert str(part) in output
    assert not (small.prefix / "opt").exists()
    assert leftovers(small.prefix) == set()


def test_a_missing_or_unusable_package_source_is_reported(small, tmp_path):
    """--from with nothing, with an empty folder, and with a bundle of another release."""
    assert "no such file" in Builder(small.checkout, small.prefix, tmp_path / "none").fails("install", "collectd")
    assert "holds no packages" in Builder(small.checkout, small.prefix, tmp_path).fails("install", "collectd")
    (tmp_path / "collectd.otheros-1-x86_64.sources").write_text("version 1\n")
    assert "is for otheros-1-x86_64" in Builder(small.checkout, small.prefix, tmp_path).fails("install", "collectd")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL, signal.SIGINT])
def test_a_killed_run_is_repaired_by_the_next(small, number):
    """After a kill at any moment, the active versions are complete and the next run finishes normally."""
    packages = SMALL
    started = time.monotonic()
    small.do("install", *packages)
    took = time.monotonic() - started
    wanted = tree(small.prefix)
    moments = random.Random(int(number))
    hits = 0
    for _ in range(4):
        shutil.rmtree(small.prefix)
        hits += small.killed(number, moments.uniform(0, took), "install", *packages)
        for name in packages:
            version = small.current(name)
            assert not version or (small.prefix / "opt" / name / version / ".package").exists()
        small.do("install", *packages)
        assert tree(small.prefix) == wanted
        assert leftovers(small.prefix) == set()
    assert hits >= 2


def test_a_killed_update_keeps_the_previous_version_active(small):
    """The old version stays active while the new one is installed."""
    small.do("install", "erlang")
    first = small.current("erlang")
    change(small.checkout, "erlang")
    assert small.killed_while_building("erlang", "update", "erlang")
    assert small.current("erlang") == first
    small.tool("opt/erlang/current/bin/erl", "-noshell", "-eval", "halt().")
    small.do("update", "erlang")
    assert small.current("erlang") != first


def test_an_interrupted_virtual_environment_build_is_redone_by_the_next_install(small):
    """Canopsis is built in place. A partial environment is never activated, and the next run removes it."""
    small.do("install", "collectd-libs")
    assert small.killed_while_building("canopsis", "install", "canopsis")
    assert small.current("canopsis") == ""
    small.do("install", "canopsis")
    assert "usage: canopsis" in small.tool("bin/canopsis", "--help")


def test_a_full_disk_changes_nothing(small):
    """The run fails, keeps the previous version, and frees the space that it used."""
    limited: tuple[str, ...] = ("bash", "-c", 'ulimit -f 4000; trap "" XFSZ; exec "$@"', "limited")
    if ROOT:
        small.prefix.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=12m", "none", small.prefix], check=True)
        limited = ()
    try:
        small.do("install", *SMALL)
        before = tree(small.prefix)
        Builder(small.checkout, small.prefix, small.source, limited).fails("install", "erlang")
        assert tree(small.prefix) == before
        assert leftovers(small.prefix) == set()
    finally:
        if ROOT:
            subprocess.run(["umount", small.prefix], check=True)


def test_packages_can_be_installed_without_root(small, scratch):
    """Fetch and install from the real sources, without rights, in a folder of one's own."""
    home = Path(tempfile.mkdtemp(dir=scratch))
    builder = Builder(small.checkout, home / "canopsis", None, _as_user(home), {"HOME": str(home)})
    builder.do("install", "collectd")
    assert "collectd" in builder.tool("opt/collectd/current/sbin/collectd", "-h")
    assert {path.name for path in home.iterdir()} == {"canopsis"}
    assert builder.prefix.stat().st_uid == (NOBODY if ROOT else os.geteuid())


def test_a_cached_download_is_fetched_again_only_if_it_is_corrupt(small):
    """A cached file is fetched again only if it is damaged."""
    online = Builder(small.checkout, small.prefix)
    online.do("fetch", "collectd")
    assert "fetched" not in online.do("fetch", "collectd")
    (deb,) = (small.prefix / "var/cache/packages").glob("pinned/collectd-core_*.deb")
    deb.write_bytes(deb.read_bytes()[:1000])
    assert "fetched   collectd" in online.do("install", "collectd")
    assert deb.stat().st_size > 1000


def test_unavailable_package_sources_are_reported(small, tmp_path):
    """Without apt sources or a package index the error says so, and shows no address."""
    apt = Builder(small.checkout, small.prefix, None, (), {"APT_CONFIG": str(_no_sources(tmp_path))})
    assert "apt sources do not offer" in apt.fails("install", "collectd", "--servers", "debian")
    output = Builder(small.checkout, small.prefix, None, (), NOWHERE).fails("install", "controller")
    assert "controller: pip could not fetch" in output
    assert "127.0.0.1" not in output
    assert not (small.prefix / "opt/controller/current").exists()


THING = """
NAME=thing
VERSION=1
DESCRIPTION="Made by a test"
fetch() {{ fetch_archive {source} {digest}; }}
build() {{ match_files '*.txt'; mkdir "$STAGE/bin"; cp "${{GIVEN[0]}}" "$STAGE/"; link_system {command} bin/tool; }}
install() {{ link_command thing bin/tool; }}
"""


def _thing(builder: Builder, source: str, digest: str, command: str = "true"):
    folder = builder.checkout / "packages" / "thing"
    folder.mkdir(exist_ok=True)
    (folder / "control").write_text(THING.format(source=source, digest=digest, command=command))


@pytest.fixture
def served(tmp_path):
    """The URL of a small file on this machine, and its SHA-256."""
    (tmp_path / "thing.txt").write_text("a thing")
    handler = partial(SimpleHTTPRequestHandler, directory=str(tmp_path))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/thing.txt", hashlib.sha256(b"a thing").hexdigest()
        server.shutdown()


def test_a_package_can_be_installed_from_an_archive(small, served, tmp_path):
    """The archive is given by URL or path, links to a host program, is fetched once, and can be removed completely."""
    url, digest = served
    online = Builder(small.checkout, small.prefix)
    for number, source in enumerate((url, str(tmp_path / "thing.txt"))):
        _thing(online, source, digest, ("true", "false")[number])
        online.do("install", "thing")
        assert (small.prefix / "opt/thing/current/thing.txt").read_text() == "a thing"
        assert subprocess.run([small.prefix / "bin/thing"], check=False).returncode == number
    online.do("remove", "thing")
    assert tree(small.prefix) == {"var"}


def test_an_archive_with_another_checksum_is_refused(small, served):
    """The archive is neither installed nor cached."""
    url, digest = served
    online = Builder(small.checkout, small.prefix)
    _thing(online, url, digest[::-1])
    assert f"is not the file with SHA-256 {digest[::-1]}" in online.fails("install", "thing")
    assert "thing.txt" not in {path.name for path in small.prefix.rglob("*")}
    _thing(online, url + ".gone", digest)
    assert "cannot download" in online.fails("install", "thing")


def test_a_missing_system_program_is_reported_with_a_remedy(small, served):
    """Source "system" without the program: the error says which, and where to choose another source."""
    online = Builder(small.checkout, small.prefix)
    _thing(online, *served, command="no-such-program")
    assert "no no-such-program: install it" in online.fails("install", "thing")
    assert not (small.prefix / "opt").exists() or list((small.prefix / "opt").iterdir()) == []


def test_concurrent_runs_build_each_package_once(small):
    """Later runs wait for the first, and find the work done."""
    command = small.command("install", *SMALL, "erlang")
    runs = [subprocess.Popen(command, stdout=subprocess.PIPE, text=True) for _ in range(3)]
    outputs = [run.communicate(timeout=120)[0] for run in runs]
    assert [run.returncode for run in runs] == [0, 0, 0], outputs
    assert sum("built     erlang" in output for output in outputs) == 1
    assert leftovers(small.prefix) == set()


@pytest.mark.parametrize(
    ("args", "words"),
    [
        (("instal",), "unknown verb instal"),
        (("install", "mongo"), "no package mongo; available: mongodb"),
        (("install", "lib"), "no package lib"),
        (("install", "--form", "x"), "unknown option --form"),
        (("install", "--servers", "apt"), "--servers apt: choose conda-forge, debian or system"),
        (("install", "--from"), "--from needs a value"),
        (("update", "--back"), "name the package"),
    ],
)
def test_invalid_usage_exits_with_code_2_and_an_explanation(tmp_path, args, words):
    command: list[str | Path] = [CHECKOUT / "build-install.sh", "--prefix", tmp_path / "none", *args]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 2, done.stderr
    assert words in done.stderr


def test_all_missing_host_prerequisites_are_reported_together(scratch, checkout):
    """A port in use, a missing Python and missing apt sources are reported before anything is built."""
    place = scratch / "lacking"
    place.mkdir()
    tools = place / "bin"
    tools.mkdir()
    for tool in Path("/usr/bin").iterdir():
        if not tool.name.startswith(("python", "pypy")):
            (tools / tool.name).symlink_to(tool)
    env = {"CANOPSIS_PORT_BASE": str(PORTS[0]), "PATH": str(tools), "APT_CONFIG": str(_no_sources(place))}
    lacking = Builder(checkout, place / "site", None, _as_user(place), env)
    with socket.create_server(("127.0.0.1", PORTS[1])):
        output = lacking.fails("--servers", "debian")
        assert "no apt-get" not in output
        assert "apt has no package sources" in output
        assert "apt-get install python3" in output
        del env["PATH"]
        output = lacking.fails()
    assert f"port {PORTS[1]} is taken by {os.getpid() if not ROOT else '?'} " in output
    assert "CANOPSIS_PORT_BASE=" in output
    assert not (place / "site").exists()


def _no_sources(folder: Path) -> Path:
    config = folder / "apt.conf"
    config.write_text('Dir::Etc::sourcelist "/none"; Dir::Etc::sourceparts "/none";\n')
    return config


def _as_user(folder: Path) -> tuple[str, ...]:
    """Return a command prefix that drops root's rights in ``folder``. As root, the build would create a user."""
    if not ROOT:
        return ()
    folder.chmod(0o755)
    os.chown(folder, NOBODY, NOBODY)
    return ("setpriv", "--reuid", str(NOBODY), "--regid", str(NOBODY), "--clear-groups")
