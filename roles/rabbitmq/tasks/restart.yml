---
# In a play with serial: 1, so that one broker is away at a time. Does nothing where nothing that runs has changed.
- name: Check how many brokers there are
  ansible.builtin.command:
    argv:
      - "{{ rabbitmq_prefix }}/opt/rabbitmq-server/current/sbin/rabbitmqctl"
      - --quiet
      - -n
      - "{{ rabbitmq_nodename }}"
      - cluster_status
      - --formatter
      - json
  register: rabbitmq_now
  changed_when: false
  when: rabbitmq_begun.held | default([]) | length > 0 and not ansible_check_mode

# Of two brokers each is needed always: their queues pause meanwhile, and publishers wait.
- name: Wait until no queue needs this broker
  ansible.builtin.command:
    argv:
      - "{{ rabbitmq_prefix }}/opt/rabbitmq-server/current/sbin/rabbitmq-diagnostics"
      - --quiet
      - -n
      - "{{ rabbitmq_nodename }}"
      - check_if_node_is_quorum_critical
  register: rabbitmq_critical
  changed_when: false
  until: rabbitmq_critical.rc == 0
  retries: 60
  delay: 2
  when:
    - rabbitmq_begun.held | default([]) | length > 0
    - not ansible_check_mode
    - (rabbitmq_now.stdout | from_json).disk_nodes | length > 2

- name: Restart the broker
  canopsis_supervisor:
    prefix: "{{ rabbitmq_prefix }}"
    programs: [rabbitmq-server]
    drifted: "{{ rabbitmq_files is changed }}"
    written: "{{ rabbitmq_files.paths }}"
  vars:
    ansible_python_interpreter: "{{ rabbitmq_prefix }}/opt/canopsis/current/bin/python"
  when: rabbitmq_begun.held | default([]) | length > 0

- name: Wait until it has started
  ansible.builtin.command:
    argv:
      - "{{ rabbitmq_prefix }}/opt/rabbitmq-server/current/sbin/rabbitmqctl"
      - --quiet
      - -n
      - "{{ rabbitmq_nodename }}"
      - await_startup
      - --timeout
      - "120"
  changed_when: false
  when: rabbitmq_begun.held | default([]) | length > 0 and not ansible_check_mode
