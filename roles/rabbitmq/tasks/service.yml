---
# A running server is not restarted here; restart.yml does that one host at a time. The exception is turning TLS on or off:
# all servers then restart at once, because servers with and without TLS cannot communicate.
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
