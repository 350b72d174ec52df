---
# Run this before stopping the member.
- name: Count the brokers in the cluster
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
  # A busy node may not accept the connection in time.
  until: rabbitmq_now.rc == 0
  retries: 5
  delay: 2
  when: not ansible_check_mode

# With two brokers, the quorum always needs both. Their queues pause during the restart, and publishers wait.
- name: Wait until no queue needs this broker for its quorum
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
