"""Makes Ansible's plugins available to all unit tests."""

from tests.support.ansible_plugins import load_ansible_plugins

# Without this, Ansible finds no lookup plugins, and variables that use one appear to be undefined.
load_ansible_plugins()
