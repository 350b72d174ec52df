"""Once for all unit tests: Ansible's plugins can be found."""

from tests.support.ansible_plugins import load_ansible_plugins

# Without it Ansible finds no lookup, and a variable that needs one passes as one that is not given.
load_ansible_plugins()
