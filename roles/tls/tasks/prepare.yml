---
# Runs on the controller, so an error ends the play before any host is changed.
- name: Set up the certificates
  ansible.builtin.import_tasks: sources.yml
