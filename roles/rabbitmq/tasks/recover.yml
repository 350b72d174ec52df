---
# On every host of the group that can be reached. What only a node knew that stopped later may be lost when another is
# made to boot without it, so it is done only when it was asked for by name.
- name: Refuse without confirmation
  ansible.builtin.assert:
    that: canopsis_confirm_recover | default('') == rabbitmq_prefix
    quiet: true
    fail_msg: >-
      When no broker comes up by itself, the one that stopped last boots without waiting for the others. Bring every
      host back that can come back, then give -e canopsis_confirm_recover={{ rabbitmq_prefix }}

# All of them together: whoever waits for another finds it.
- name: Start every broker
  canopsis_supervisor:
    prefix: "{{ rabbitmq_prefix }}"
    programs: [rabbitmq-server]
    wait: false
  vars:
    ansible_python_interpreter: "{{ rabbitmq_prefix }}/opt/canopsis/current/bin/python"

- name: Check which come up by themselves
  canopsis_rabbitmq_cluster:
    name: "{{ rabbitmq_cluster_name }}"
    nodes: "{{ rabbitmq_nodes }}"
    local: "{{ rabbitmq_nodename }}"
    tools: "{{ rabbitmq_prefix }}/opt/rabbitmq-server/current/sbin"
    data: "{{ rabbitmq_prefix }}/var/lib/rabbitmq/mnesia"
    state: seen
  register: rabbitmq_found

- name: Remember it
  ansible.builtin.set_fact:
    rabbitmq_seen: "{{ rabbitmq_found.seen }}"

- name: Let one boot without the others
  ansible.builtin.command:
    argv: "{{ item }}"
  loop:
    - ["{{ rabbitmq_prefix }}/bin/service", rabbitmq-server, stop]
    - ["{{ rabbitmq_prefix }}/bin/rabbitmqctl", force_boot]
    - ["{{ rabbitmq_prefix }}/bin/service", rabbitmq-server, start]
  changed_when: true
  when: inventory_hostname == ansible_play_hosts | canopsis_broker_to_force(hostvars)

- name: Remove the lost brokers
  canopsis_rabbitmq_cluster:
    name: "{{ rabbitmq_cluster_name }}"
    nodes: "{{ rabbitmq_nodes }}"
    local: "{{ rabbitmq_nodename }}"
    tools: "{{ rabbitmq_prefix }}/opt/rabbitmq-server/current/sbin"
    awaited: "{{ groups['rabbitmq'] | intersect(ansible_play_hosts) | canopsis_nodes(hostvars) }}"
    lost: "{{ rabbitmq_lost }}"
  run_once: true
  when: rabbitmq_lost | length > 0

- name: Form the cluster
  ansible.builtin.import_tasks: cluster.yml
  vars:
    rabbitmq_absent: "{{ rabbitmq_lost | difference(groups['rabbitmq'] | intersect(ansible_play_hosts) | canopsis_nodes(hostvars)) }}"

- name: Check that it is healthy
  ansible.builtin.import_tasks: health.yml
