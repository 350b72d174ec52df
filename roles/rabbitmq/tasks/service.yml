---
# What runs is left alone here: restart.yml restarts it, host by host. But where TLS is switched on or off, all at once:
# those who speak otherwise do not understand each other.
- name: Start the broker
  canopsis_supervisor:
    prefix: "{{ rabbitmq_prefix }}"
    programs: [rabbitmq-server]
    drifted: "{{ rabbitmq_files is changed }}"
    written: "{{ rabbitmq_files.paths }}"
    hold: "{{ 'rabbitmq' not in tls_switched | default([]) }}"
    wait: false
  register: rabbitmq_begun
  vars:
    ansible_python_interpreter: "{{ rabbitmq_prefix }}/opt/canopsis/current/bin/python"
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])
