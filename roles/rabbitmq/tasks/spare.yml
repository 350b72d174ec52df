---
# Before this member stops.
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
  when: not ansible_check_mode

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
    - not ansible_check_mode
    - (rabbitmq_now.stdout | from_json).disk_nodes | length > 2
