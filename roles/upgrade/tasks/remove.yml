---
- name: Note that the upgrade is over
  ansible.builtin.file:
    path: "{{ upgrade_mark }}"
    state: absent
