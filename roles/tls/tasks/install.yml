---
- name: Install the certificates
  ansible.builtin.import_tasks: configure.yml
