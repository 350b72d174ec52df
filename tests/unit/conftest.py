"""Makes Ansible's plugins available to all unit tests, and hides the developer's own site from them."""

import os

from tests.support.ansible_plugins import load_ansible_plugins

# Without this, Ansible finds no lookup plugins, and variables that use one appear to be undefined.
load_ansible_plugins()

os.environ.pop("CANOPSIS_PREFIX", None)
