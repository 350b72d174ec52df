---
- name: Check that the engines run
  ansible.builtin.command:
    argv: ["{{ engines_prefix }}/bin/service", amqp2engines, status]
  register: engines_status
  changed_when: false
  # The service may respond before supervisord's startsecs have elapsed.
  until: engines_status.rc == 0
  retries: 10
  delay: 1
