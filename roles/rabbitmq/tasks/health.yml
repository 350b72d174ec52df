---
- name: Check that the broker runs
  ansible.builtin.command:
    argv: ["{{ rabbitmq_prefix }}/bin/service", rabbitmq-server, status]
  register: rabbitmq_status
  changed_when: false
  # The service may respond before supervisord's startsecs have elapsed.
  until: rabbitmq_status.rc == 0
  retries: 10
  delay: 1
