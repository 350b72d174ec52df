---
- name: Inspect the host
  ansible.builtin.import_tasks: observe.yml

- name: Evaluate the findings
  ansible.builtin.import_tasks: assert.yml
