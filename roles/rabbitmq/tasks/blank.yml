---
# Khepri must forget a wiped member before a blank node starts under its name. The brokers with data are already starting.
- name: Remove this broker's earlier membership
  canopsis_rabbitmq_cluster:
    name: "{{ rabbitmq_cluster_name }}"
    nodes: "{{ rabbitmq_nodes }}"
    local: "{{ rabbitmq_nodename }}"
    tools: "{{ rabbitmq_prefix }}/opt/rabbitmq-server/current/sbin"
    awaited: >-
      {{ ansible_play_batch | map('extract', hostvars) | selectattr('rabbitmq_data.files', 'defined')
         | selectattr('rabbitmq_data.files') | map(attribute='inventory_hostname') | canopsis_nodes(hostvars) }}
    state: blank
  throttle: 1

- name: Start the blank broker
  canopsis_supervisor:
    prefix: "{{ rabbitmq_prefix }}"
    programs: [rabbitmq-server]
    wait: false
  vars:
    ansible_python_interpreter: "{{ rabbitmq_prefix }}/opt/canopsis/current/bin/python"
