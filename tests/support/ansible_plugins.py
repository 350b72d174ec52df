"""Lets tests find Ansible's plugins."""

from functools import cache

from ansible.plugins.loader import init_plugin_loader


@cache
def load_ansible_plugins():
    """Initialise Ansible's plugin loader. It warns if that happens twice in one process."""
    init_plugin_loader()
