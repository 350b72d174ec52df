---
# In a play with serial: 1, so that one broker is away at a time. Does nothing where nothing that runs has changed.
- name: Wait until the others can do without it
  ansible.builtin.import_tasks: spare.yml
  when: rabbitmq_begun.held | default([]) | length > 0

- name: Restart the broker
  canopsis_supervisor:
    prefix: "{{ rabbitmq_prefix }}"
    programs: [rabbitmq-server]
    drifted: "{{ rabbitmq_files is changed }}"
    written: "{{ rabbitmq_files.paths }}"
    # It replays the log of its queues first: minutes on a busy host.
    timeout: 600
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
  register: rabbitmq_started
  changed_when: false
  # The command itself gives up at once where a busy node does not take its connection.
  until: rabbitmq_started.rc == 0
  retries: 5
  delay: 2
  when: rabbitmq_begun.held | default([]) | length > 0 and not ansible_check_mode
