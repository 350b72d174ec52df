---
# On the controller: what is wrong ends the play before a host is changed.
- name: Set up the certificates
  ansible.builtin.import_tasks: sources.yml
