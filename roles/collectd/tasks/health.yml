---
- name: Check that collectd runs
  ansible.builtin.command:
    argv: ["{{ collectd_prefix }}/bin/service", collectd, status]
  register: collectd_status
  changed_when: false
  # The service may respond before supervisord's startsecs have elapsed.
  until: collectd_status.rc == 0
  retries: 10
  delay: 1
