---
- name: Form the replica set and create its users
  ansible.builtin.import_tasks: cluster.yml

- name: Check that mongod is healthy
  ansible.builtin.import_tasks: health.yml
