"""Where a module that runs in the controller's environment gets its module_utils."""

import shutil
import subprocess
import sys
from zipfile import ZipFile

from tests.support.checkout import ROOT

MODULE = """
import sys, canopsis_module_imports
sys.path.insert(0, "ansible_stat_payload.zip")
from ansible.module_utils import basic, canopsis_files
print(basic.ORIGIN, canopsis_files.ORIGIN)
"""


def test_installed_module_utils_are_preferred_except_for_canopsis_modules(tmp_path):
    shutil.copy(ROOT / "packages/controller/canopsis_module_imports.py", tmp_path)
    installed = tmp_path / "ansible/module_utils"
    installed.mkdir(parents=True)
    (installed / "basic.py").write_text("ORIGIN = 'installed'")
    with ZipFile(tmp_path / "ansible_stat_payload.zip", "w") as payload:
        payload.writestr("ansible/__init__.py", "")
        for name in ("__init__", "basic", "canopsis_files"):
            payload.writestr(f"ansible/module_utils/{name}.py", "ORIGIN = 'payload'")

    assert subprocess.check_output([sys.executable, "-c", MODULE], cwd=tmp_path, text=True) == "installed payload\n"
