---
- name: Run the entry point by its current name
  ansible.builtin.import_tasks: start.yml
