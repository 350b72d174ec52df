---
- name: Read the record
  ansible.builtin.import_tasks: observe.yml

- name: Plan or refuse
  ansible.builtin.import_tasks: assert.yml
