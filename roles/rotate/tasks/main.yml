---
- name: Read the rotation record
  ansible.builtin.import_tasks: observe.yml

- name: Plan and validate the rotation
  ansible.builtin.import_tasks: assert.yml
