"""Lets Ansible find our module_utils."""

from tests.support import plugin_loader  # noqa: F401 - the import registers them
