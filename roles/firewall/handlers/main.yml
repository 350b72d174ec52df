---
- name: Load the firewall
  ansible.builtin.systemd_service:
    name: canopsis-firewall
    daemon_reload: true
    enabled: true
    state: reloaded
  vars:
    ansible_become_user: root
  when: not ansible_check_mode
