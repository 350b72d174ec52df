---
- name: Look at the site
  ansible.builtin.import_tasks: observe.yml

- name: Plan, and refuse or go on
  ansible.builtin.import_tasks: assert.yml
