---
- name: Check that mongod runs
  ansible.builtin.command:
    argv: ["{{ mongodb_prefix }}/bin/service", mongodb, status]
  register: mongodb_status
  changed_when: false
  # The service may respond before supervisord's startsecs have elapsed.
  until: mongodb_status.rc == 0
  retries: 10
  delay: 1
