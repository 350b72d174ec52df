---
- name: Check that the engines run
  ansible.builtin.command:
    argv: ["{{ engines_prefix }}/bin/service", amqp2engines, status]
  register: engines_status
  changed_when: false
  # It may answer before it has run for its startsecs.
  until: engines_status.rc == 0
  retries: 10
  delay: 1
