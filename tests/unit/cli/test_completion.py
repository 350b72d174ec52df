"""Tab completion, in an interactive bash and through the wrapper script of a site."""

import os
import subprocess
import sys

import pytest

from canopsis.cli import completion, main
from tests.support.checkout import ROOT

# Runs the package's own build step for its wrapper scripts, without the steps that install wheels.
BUILD_WRAPPERS = """
. packages/canopsis/control
sources_file() { :; }; match_files() { GIVEN=(); }; build_venv() { :; }; lay_own_packages() { :; }
build
"""
ENTRY_POINT = f"""#!{sys.executable}
import sys
sys.path.insert(0, {str(ROOT)!r})
from canopsis.cli.main import main
sys.exit(main())
"""
START_OF_LINE = "\x01"


@pytest.fixture(scope="module")
def prefix(tmp_path_factory):
    prefix = tmp_path_factory.mktemp("prefix")
    version = prefix / "opt/canopsis/1"
    (version / "bin").mkdir(parents=True)
    (version / "bin/canopsis").write_text(ENTRY_POINT)
    (version / "bin/canopsis").chmod(0o755)
    subprocess.run(["bash", "-ec", BUILD_WRAPPERS], cwd=ROOT, env=os.environ | {"STAGE": str(version)}, check=True)
    (prefix / "bin").mkdir()
    (prefix / "bin/canopsis").symlink_to(version / "wrappers/canopsis")
    (prefix / "my rules.yml").touch()
    return prefix


@pytest.mark.parametrize(
    ("typed", "completed"),
    [
        ("canopsis mainte\t", "canopsis maintenance"),
        ("canopsis act snoo\t--dur\t5m", "canopsis act snooze --duration 5m"),
        ("canopsis alarms --show res\t", "canopsis alarms --show resolved"),
        ("canopsis rules list --kind=flap\t", "canopsis rules list --kind=flapping-rule"),
        ("canopsis backup ver\t", "canopsis backup verify"),
        ("canopsis rules apply my\t", "canopsis rules apply my rules.yml"),
        ("canopsis nonsense --js\t", "canopsis nonsense --js"),
    ],
)
@pytest.mark.full
def test_tab_completes_the_line_in_bash(prefix, typed, completed):
    keys = f'eval "$(canopsis completion bash)"\n{typed}{START_OF_LINE}echo \n'
    bash = subprocess.run(
        ["bash", "--norc", "-i"],
        input=keys,
        cwd=prefix,
        env={"PATH": f"{prefix}/bin:/usr/bin:/bin", "HOME": str(prefix), "INPUTRC": os.devnull},
        # An interactive shell would otherwise take over the terminal of the test run.
        start_new_session=True,
        capture_output=True,
        text=True,
        check=False,
    )
    assert bash.stdout == f"{completed}\n", bash.stderr


@pytest.mark.parametrize("name", main.COMMANDS)
def test_completion_finds_the_parser_of_every_command(name, capsys):
    assert completion._parser_of(main.load(name)).prog == f"canopsis {name}"
    assert capsys.readouterr().out == ""


def test_other_commands_do_not_import_the_completion_library():
    code = "import sys; from canopsis.cli.main import main; main(['version']); sys.exit('argcomplete' in sys.modules)"
    subprocess.run([sys.executable, "-c", code], cwd=ROOT, check=True)
