---
# Ansible goes on without a host that an earlier play or turn has lost. Its step would count as done.
- name: Refuse to go on without a host
  ansible.builtin.assert:
    that: preflight_lost | length == 0
    quiet: true
    fail_msg: "The run stops here, because {{ preflight_lost | join(', ') }} failed. Bring it back, and run the same command again."
  vars:
    preflight_lost: "{{ ansible_play_hosts_all | difference(ansible_play_hosts) }}"
  run_once: true
