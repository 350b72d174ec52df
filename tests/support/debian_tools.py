"""Runs Debian's builds of other monitoring tools without installing them."""

import fcntl
import hashlib
import os
import shlex
import shutil
import signal
import subprocess
from contextlib import contextmanager
from functools import cache
from pathlib import Path

from tests.support.checkout import CACHE, ROOT

PACKAGES = (
    *(
        "nagios4-core",
        "nagios4-cgi",
        "icinga2-bin",
        "dovecot-imapd",
        "rsyslog",
        "snmptrapd",
        "collectd-core",
        "libyajl2",
        "netdata-plugins-bash",
    ),
    *("zabbix-server-pgsql", "zabbix-frontend-php", "postgresql", "php-cli", "php-pgsql"),
)

USER, GROUP = "nobody", "nogroup"
"""The user and group that the tools appear to run as. Several of them refuse to run as root."""

_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"

_FETCH = """
set -euo pipefail
for part in common files distribution package; do . "$HERE/packages/lib/$part.sh"; done
NAME=tools
open_work
SOURCES=$(work_folder)/sources
: >"$SOURCES"
fetch_distribution "$@" -- '*'
for deb in "$(cache_folder)"/*.deb; do dpkg-deb -x "$deb" "$PREFIX/tools"; done
"""

_OVERLAY = """
set -euo pipefail
mount -t overlay overlay -o "lowerdir=$0/usr:/usr" /usr
mount -t overlay overlay -o "lowerdir=/etc:$0/etc" /etc
{mounts}
exec unshare --map-user=65534 --map-group=65534 "$@"
"""


@cache
def unpacked():
    """Return the folder with the files of the packages. It is kept between runs."""
    prefix = CACHE / f"debian-{hashlib.sha256(' '.join(PACKAGES).encode()).hexdigest()[:8]}"
    with (CACHE / "debian.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "complete").exists():
            shutil.rmtree(prefix, ignore_errors=True)
            prefix.mkdir()
            environment = {"PATH": _PATH, "HERE": str(ROOT), "PREFIX": str(prefix), "HOST_KIND": "debian"}
            subprocess.run(["bash", "-c", _FETCH, "fetch", *PACKAGES], env=environment, check=True)
            (prefix / "complete").touch()
    return prefix / "tools"


def installed(*argv, folders=None):
    """Return a command that runs ``argv`` in a private mount namespace, where the packages appear to be installed.

    ``folders`` maps paths that a tool insists on to the folders that it finds there.
    """
    mounts = "\n".join(shlex.join(["mount", "--bind", str(ours), path]) for path, ours in (folders or {}).items())
    namespace = ["env", f"PATH={_PATH}", "unshare", "--user", "--map-root-user", "--mount"]
    return [*namespace, "bash", "-c", _OVERLAY.replace("{mounts}", mounts), str(unpacked()), *map(str, argv)]


@contextmanager
def running(argv, log=None, **options):
    """Run a server, and kill it afterwards with all that it has started."""
    with (
        Path(log or os.devnull).open("ab") as file,
        subprocess.Popen(argv, start_new_session=True, stdout=file, stderr=file, **options) as process,
    ):
        try:
            yield process
        finally:
            subprocess.run(["pkill", f"-{signal.SIGKILL.value}", "--session", str(process.pid)], check=False)
