---
# Ansible goes on with the other tiers when it cannot reach a host of one. The rotation must not get ahead of that host.
- name: Refuse to go on without a host
  ansible.builtin.assert:
    that: rotate_lost | length == 0
    quiet: true
    fail_msg: "The rotation stops here, because {{ rotate_lost | join(', ') }} failed. Bring it back, and run the same command again."
  vars:
    rotate_lost: "{{ groups['canopsis'] | difference(ansible_play_hosts) }}"
  run_once: true
