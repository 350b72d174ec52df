"""Lists the files of the checkout, and runs linters on them."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("CANOPSIS_TEST_CACHE") or Path.home() / ".cache/canopsis-tests")
"""What test runs keep between them, for all clones on this machine."""

_SHEBANG = re.compile(rb"#!.*\b(ba)?sh\b")

BIOME = ("npx", "--yes", "@biomejs/biome@2.6.13")


def git(*arguments):
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False).stdout


def extract_release(commit, folder, *paths):
    """Write the files of an earlier commit into a folder: all of them, or only those under ``paths``."""
    packed = subprocess.run(["git", "archive", commit, *paths], cwd=ROOT, capture_output=True, check=False)
    assert packed.returncode == 0, f"this clone lacks the commit {commit}: git fetch --unshallow"
    folder.mkdir(exist_ok=True)
    subprocess.run(["tar", "-x", "-C", folder], input=packed.stdout, check=True)


def copy_product(folder):
    """Copy the checkout without its tests and their output, which changes while they run."""
    ignore = shutil.ignore_patterns(".*", "log", "molecule", "tests", "__pycache__")
    shutil.copytree(ROOT, folder, symlinks=True, ignore=ignore)


def files(*patterns):
    """Return the files that match one of ``patterns``, including untracked ones."""
    listed = git("ls-files", "--cached", "--others", "--exclude-standard", "-z", "--", *patterns)
    return sorted(name for name in set(listed.split("\0")) if (ROOT / name).is_file())


def shell_files():
    """Return the shell scripts, whatever their extension. Templates are excluded."""
    others = (name for name in files() if not name.endswith((".j2", ".md")))
    scripts = {name for name in others if _SHEBANG.match((ROOT / name).open("rb").readline(200))}
    return sorted(scripts | {*files("*.sh", "packages/*/control*")})


def run(*command):
    """Run a tool on the checkout. If it fails, fail the test with its output."""
    done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        pytest.fail(f"{' '.join(command[:4])} ended with {done.returncode}:\n{done.stdout}", pytrace=False)
