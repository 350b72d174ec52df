---
- name: Set up the firewall
  ansible.builtin.import_tasks: configure.yml
