"""The checkout that is tested: its files, and the tools that read it."""

import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
_SHEBANG = re.compile(rb"#!.*\b(ba)?sh\b")


def git(*arguments):
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False).stdout


def files(*patterns):
    """Return the files that match one of ``patterns``, those too that are not added yet."""
    listed = git("ls-files", "--cached", "--others", "--exclude-standard", "-z", "--", *patterns)
    return sorted(name for name in set(listed.split("\0")) if (ROOT / name).is_file())


def shell_files():
    """Return the scripts, whatever they are called; templates of scripts are none yet."""
    others = (name for name in files() if not name.endswith((".j2", ".md")))
    scripts = {name for name in others if _SHEBANG.match((ROOT / name).open("rb").readline(200))}
    return sorted(scripts | {*files("*.sh", "packages/*/control")})


def run(*command):
    """Run a tool over the checkout; what it says fails the test."""
    done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        pytest.fail(f"{' '.join(command[:4])} ended with {done.returncode}:\n{done.stdout}", pytrace=False)
