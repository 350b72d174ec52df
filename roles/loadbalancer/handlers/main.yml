---
- name: Reload HAProxy
  ansible.builtin.service:
    name: haproxy
    state: reloaded
  vars:
    ansible_become_user: root

- name: Reload keepalived
  ansible.builtin.service:
    name: keepalived
    state: reloaded
  vars:
    ansible_become_user: root
