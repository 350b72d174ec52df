---
# What does not run starts on all hosts at once; what runs restarts on one host after the other, each well before the next.
- name: Start collectd
  canopsis_supervisor:
    prefix: "{{ collectd_prefix }}"
    programs: [collectd]
    drifted: "{{ collectd_files is changed }}"
    written: "{{ collectd_files.paths }}"
    hold: true
  register: collectd_begun
  vars:
    ansible_python_interpreter: "{{ collectd_prefix }}/opt/canopsis/current/bin/python"
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])

- name: Restart what changed
  canopsis_supervisor:
    prefix: "{{ collectd_prefix }}"
    programs: [collectd]
    drifted: "{{ collectd_files is changed }}"
    written: "{{ collectd_files.paths }}"
  vars:
    ansible_python_interpreter: "{{ collectd_prefix }}/opt/canopsis/current/bin/python"
  throttle: 1
  when: collectd_begun.held | default([]) | length > 0
