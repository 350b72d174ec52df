---
# Stopped programs start on all hosts at once. Running programs restart one host at a time, and each host must be healthy
# before the next one restarts.
- name: Start the engines
  canopsis_supervisor:
    prefix: "{{ engines_prefix }}"
    programs: "{{ engines_running | canopsis_engine_programs | map(attribute='program') }}"
    family: engine-*
    drifted: "{{ engines_files is changed }}"
    written: "{{ engines_files.paths }}"
    hold: true
  register: engines_begun
  vars:
    ansible_python_interpreter: "{{ engines_prefix }}/opt/canopsis/current/bin/python"
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])

- name: Restart the engines that changed
  canopsis_supervisor:
    prefix: "{{ engines_prefix }}"
    programs: "{{ engines_running | canopsis_engine_programs | map(attribute='program') }}"
    drifted: "{{ engines_files is changed }}"
    written: "{{ engines_files.paths }}"
  vars:
    ansible_python_interpreter: "{{ engines_prefix }}/opt/canopsis/current/bin/python"
  throttle: 1
  when: engines_begun.held | default([]) | length > 0

- name: Start or stop the scheduled backups
  canopsis_supervisor:
    prefix: "{{ engines_prefix }}"
    programs: "{{ ['backup'] if engines_backup_every else [] }}"
    family: backup
    written: "{{ engines_backup_files.paths }}"
  vars:
    ansible_python_interpreter: "{{ engines_prefix }}/opt/canopsis/current/bin/python"
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])
