---
- name: Form the replica set, create its users
  ansible.builtin.import_tasks: cluster.yml

- name: Check that it is healthy
  ansible.builtin.import_tasks: health.yml
