---
- name: Inspect the site
  ansible.builtin.import_tasks: observe.yml

- name: Plan and validate the upgrade
  ansible.builtin.import_tasks: assert.yml
