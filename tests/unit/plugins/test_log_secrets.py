"""The log scanner finds leaked secrets, and fails if it has no secret to look for."""

import importlib.util
import subprocess
import sys
from pathlib import Path

import pytest

PATH = Path(__file__).resolve().parents[2] / "site" / "log_secrets.py"
SECRETS = {"a_password": "abcdefgh12345678", "a_keyfile": "firstlineofkey\nsecondlineofkey", "b": "{{ a_password }}"}


@pytest.fixture
def scan():
    """Return the helper."""
    spec = importlib.util.spec_from_file_location("log_secrets", PATH)
    assert spec
    assert spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.mark.parametrize(
    ("log", "expected"),
    [
        ("all is masked: ********\n", []),
        ("ok\npassword=abcdefgh12345678\n", ["line 2: a_password"]),
        ('"key": "secondlineofkey"', ["line 1: a_keyfile"]),
        ("abcdefgh12345678 firstlineofkey", ["line 1: a_password", "line 1: a_keyfile"]),
        ("a_password is missing", []),
    ],
)
def test_a_secret_is_found_anywhere_in_the_log(scan, log, expected):
    assert scan.shown(log, SECRETS) == expected


@pytest.mark.parametrize("secrets", [{}, {"short": "abc"}, {"number": 1}, {"reference": "{{ vault_password }}"}])
def test_a_scan_without_usable_secrets_raises_an_error(scan, secrets):
    with pytest.raises(ValueError, match="no secret to look for"):
        scan.shown("whatever", secrets)


@pytest.mark.parametrize(("text", "said"), [("fine", "no secret is shown"), ("abcdefgh12345678", "line 1: a_password")])
def test_the_command_reports_leaked_secrets_and_sets_its_exit_code(tmp_path, text, said):
    (tmp_path / "log").write_text(text)
    (tmp_path / "secrets.yml").write_text('---\na_password: "abcdefgh12345678"\n')
    command = [sys.executable, str(PATH), str(tmp_path / "log"), str(tmp_path / "secrets.yml")]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.stdout == f"{said}\n"
    assert done.returncode == int(text != "fine")
