---
- name: Check that the broker runs
  ansible.builtin.command:
    argv: ["{{ rabbitmq_prefix }}/bin/service", rabbitmq-server, status]
  register: rabbitmq_status
  changed_when: false
  # It may answer before it has run for its startsecs.
  until: rabbitmq_status.rc == 0
  retries: 10
  delay: 1
