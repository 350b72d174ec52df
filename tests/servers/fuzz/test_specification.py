"""Generates valid and invalid requests from the OpenAPI document. Every response must conform to it.

Server errors fail the test. ``CANOPSIS_TEST_CASES`` sets the number of random requests per operation, in addition to
the boundary cases.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.servers.fuzz.share import SEED
from tests.support.web import key_of

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

CASES = int(os.environ.get("CANOPSIS_TEST_CASES", "3"))

_CONFIG = Path(__file__).with_name("schemathesis.toml")
_SCHEME = "authkey"
"""The authentication scheme used for every call. The other schemes have their own tests."""

_PROGRESS_LINE = re.compile(r"\(in [\d.]+s\)| generated|Seed")


def test_every_response_conforms_to_the_openapi_specification(site, tmp_path, progress):
    document = site.web.get("/api/v1/openapi.json", "admin").json
    for calls in document["paths"].values():
        for call in calls.values():
            call["security"] = [{_SCHEME: []}] if call["security"] else []
            # With one key for all requests each but the first would be refused.
            call["parameters"] = [parameter for parameter in call["parameters"] if parameter["in"] != "header"]
    (tmp_path / "openapi.json").write_text(json.dumps(document))
    (tmp_path / "schemathesis.toml").write_text(
        _CONFIG.read_text() + f'\n[auth.openapi.{_SCHEME}]\napi_key = "{key_of("admin")}"\n'
    )
    before = site.pids()
    run = subprocess.run(
        [
            *(sys.executable, "-m", "schemathesis.cli", "--config-file", "schemathesis.toml", "run", "openapi.json"),
            *("--url", f"http://127.0.0.1:{site.web.port}", "--seed", str(SEED), "--max-examples", str(CASES)),
            # Threads of several workers break each other's caches in Hypothesis.
            *("--workers", "1"),
        ],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    for line in run.stdout.splitlines():
        if _PROGRESS_LINE.search(line):
            progress(f"specification: {line.strip()}")
    failures = run.stdout.partition("= FAILURES =")[2] or run.stdout
    assert run.returncode == 0, failures[:20_000] + run.stderr[-2000:]
    [tried] = re.findall(r"(\d+) generated", run.stdout)
    assert int(tried) > sum(map(len, document["paths"].values()))
    assert site.pids() == before
