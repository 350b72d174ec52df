---
- name: Mark the upgrade as finished
  ansible.builtin.file:
    path: "{{ upgrade_mark }}"
    state: absent
