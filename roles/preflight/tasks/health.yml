---
# Ansible continues without a host that failed in an earlier play or batch, and that host's step would then count as done.
- name: Stop if a host has dropped out of the run
  ansible.builtin.assert:
    that: preflight_lost | length == 0
    quiet: true
    fail_msg: "The run stops here, because {{ preflight_lost | join(', ') }} failed. Bring it back, and run the same command again."
  vars:
    preflight_lost: "{{ ansible_play_hosts_all | difference(ansible_play_hosts) }}"
  run_once: true
