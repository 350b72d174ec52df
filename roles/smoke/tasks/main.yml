---
- name: Run the smoke test
  ansible.builtin.import_tasks: health.yml
