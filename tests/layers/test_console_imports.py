"""Checks that the console's imports go one way, in the order that ARCHITECTURE.md gives."""

import re
import shutil
import subprocess

from tests.support.checkout import BIOME, ROOT

WEB = ROOT / "canopsis" / "web"
IMPORT = re.compile(r'(?:from |import[ (])"(\.[^"]+)"')
"""Matches static and dynamic imports, and those of types in comments."""


def read_folder_order() -> dict[str, int]:
    """Return the line of each folder in the list of ARCHITECTURE.md."""
    section = (ROOT / "ARCHITECTURE.md").read_text().partition("## The console")[2]
    lines = section.split("```")[1].splitlines()[1:]
    return {name: number for number, line in enumerate(lines) for name in line.partition("#")[0].split()}


def test_console_folders_import_only_lower_folders():
    order = read_folder_order()
    scripts = {path: path.relative_to(WEB).parts[0] for path in WEB.rglob("*.js")}
    assert set(scripts.values()) == set(order)
    upward_imports = []
    for path, folder in scripts.items():
        for target in IMPORT.findall(path.read_text()):
            target_folder = scripts[(path.parent / target).resolve()]
            if target_folder != folder and order[target_folder] <= order[folder]:
                upward_imports.append(f"{path.relative_to(WEB)} imports {target}")
    assert upward_imports == []


def test_console_files_do_not_import_each_other_in_a_circle(tmp_path):
    # In the checkout, biome.jsonc would leave out the older files.
    shutil.copytree(WEB, tmp_path / "web", ignore=shutil.ignore_patterns("vendor"))
    command = [*BIOME, "lint", "--only=suspicious/noImportCycles", "--error-on-warnings", "web"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
