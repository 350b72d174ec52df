"""Generates clients with the commands of the manual, checks their types, and runs them against a real site."""

import shutil
import sys
from pathlib import Path

import pytest

from tests.support.servers import eventually
from tests.unit.test_repository import blocks

pytestmark = pytest.mark.long

FOLDER = Path(__file__).parent
DOWNLOAD, GENERATE_PYTHON, GENERATE_TYPESCRIPT = blocks("api.md", "sh")

# Both exceptions are for the generator's own templates: its cast of a nullable list, and the __exit__ of its client.
MYPY_INI = """
[mypy]
strict = true
disable_error_code = redundant-cast
[mypy-canopsis_client.client]
disable_error_code = arg-type
"""


def assert_tasks_took_effect(client, host):
    eventually(lambda: list(client.list_alarms(component=host, show="resolved")))
    events = list(client.list_items("/events", component=host))
    outcomes = {event["event_type"]: event.get("outcome") for event in events}
    assert outcomes == {"check": None, "ack": "applied", "resolve": "applied"}
    # A generated client may send every default of the document.
    assert [event for event in events if event.keys() & {"warnings", "extra", "duration"}] == []
    assert [window["active"] for window in client.list_items("/maintenance-windows", search=host)] == [True]


def test_openapi_python_client(client, shell, tmp_path):
    shutil.copy(FOLDER / "generated_python_tasks.py", tmp_path / "tasks.py")
    shell(f"{sys.executable} -m venv venv; pip install --no-compile openapi-python-client==0.29.1")
    assert shell(DOWNLOAD + GENERATE_PYTHON).strip() == "Generating canopsis_client"
    shell("python tasks.py")
    assert_tasks_took_effect(client, "python")
    (tmp_path / "mypy.ini").write_text(MYPY_INI)
    shell("mypy --python-executable venv/bin/python tasks.py canopsis_client")


def test_openapi_typescript(client, shell, tmp_path):
    shutil.copy(FOLDER / "generated_typescript_tasks.mts", tmp_path / "tasks.mts")
    # openapi-typescript needs the compiler API of TypeScript 5.
    packages = "openapi-typescript@7.13.0 openapi-fetch@0.17.0 typescript@5.9.3"
    shell(f"npm install --ignore-scripts --no-audit --no-fund --prefix . {packages}")
    _version, *messages = shell(DOWNLOAD + GENERATE_TYPESCRIPT).strip().splitlines()
    assert [message for message in messages if "canopsis.d.ts" not in message] == []
    shell("npx tsc --strict --target es2022 --module nodenext tasks.mts; node tasks.mjs")
    assert_tasks_took_effect(client, "typescript")
