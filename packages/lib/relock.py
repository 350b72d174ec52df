"""Update lock files to the newest builds of conda-forge. Usage: relock.py packages/*/conda-forge.lock

It needs micromamba in the PATH. In a lock file, the comment "specs" lists the wanted packages, and "omit" lists those
of their dependencies that the server never loads.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

MIN_GLIBC = "2.34"


def relock(path: Path) -> None:
    comments = [line for line in path.read_text().splitlines() if line.startswith("#")]
    settings = {words[1]: words[2:] for words in map(str.split, comments)}
    command = ["micromamba", "create", "--no-rc", "--dry-run", "--json", "--name=lock", "--platform=linux-64"]
    solution = subprocess.check_output(
        [*command, "--channel=conda-forge", *settings["specs:"]], env={**os.environ, "CONDA_OVERRIDE_GLIBC": MIN_GLIBC}
    )
    urls = [
        f"{package['url']}#{package['sha256']}"
        for package in json.loads(solution)["actions"]["LINK"]
        if package["name"] not in settings["omit:"]
    ]
    path.write_text("\n".join([*comments, "@EXPLICIT", *sorted(urls), ""]))


if __name__ == "__main__":
    for name in sys.argv[1:]:
        relock(Path(name))
