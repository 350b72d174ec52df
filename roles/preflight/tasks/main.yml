---
- name: Inspect the host
  ansible.builtin.import_tasks: observe.yml

- name: Refuse or go on
  ansible.builtin.import_tasks: assert.yml
