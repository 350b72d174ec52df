---
# What runs is left alone here: restart.yml restarts it, host by host. But where TLS is switched on or off, all at once:
# those who speak otherwise do not understand each other.
- name: Start mongod
  canopsis_supervisor:
    prefix: "{{ mongodb_prefix }}"
    programs: [mongodb]
    drifted: "{{ mongodb_files is changed }}"
    written: "{{ mongodb_files.paths }}"
    hold: "{{ 'mongodb' not in tls_switched | default([]) }}"
    wait: false
  register: mongodb_begun
  vars:
    ansible_python_interpreter: "{{ mongodb_prefix }}/opt/canopsis/current/bin/python"
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])

- name: Ask whether it is the primary, which restarts last
  canopsis_members:
    members: ["{{ mongodb_address }}:{{ mongodb_port }}"]
    tls_ca: "{{ mongodb_tls_ca }}"
  register: mongodb_own
  # In check mode it tells without waiting or refusing.
  check_mode: true
  vars:
    ansible_python_interpreter: "{{ mongodb_prefix }}/opt/canopsis/current/bin/python"
  when: mongodb_begun.held | default([]) | length > 0
