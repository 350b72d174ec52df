"""Makes Ansible's modules start faster on a local site. A .pth file of the controller's environment imports this.

Ansible sends each module as a zip file with the source of its module_utils, which Python compiles again for every task.
On a local site, modules run in the controller's own environment, where the same files are installed and compiled.
"""

import os
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder

_PACKAGE = "ansible.module_utils"
_INSTALLED = os.path.join(os.path.dirname(__file__), "ansible", "module_utils")  # noqa: PTH118, PTH120 - pathlib loads slowly


class InstalledModuleUtils:
    """Finds Ansible's own module_utils in the environment. Ours are not there, and still come from the zip file."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, _target: object = None, /) -> ModuleSpec | None:
        if name.rpartition(".")[0] == _PACKAGE and path and "_payload.zip" in path[0]:
            return PathFinder.find_spec(name, [_INSTALLED])
        return None


sys.meta_path.insert(0, InstalledModuleUtils)
