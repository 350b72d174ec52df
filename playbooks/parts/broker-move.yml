---
# A part of upgrade.yml: a new cluster of brokers takes the place of one whose data it cannot read.
- name: RabbitMQ moves
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Check that no host has dropped out
      ansible.builtin.import_role:
        name: preflight
        tasks_from: health

    - name: Keep the old cluster's definitions on every host
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: cluster
      vars:
        upgrade_move: [note]
      when: upgrade_plan.keeper | length > 0 and inventory_hostname in upgrade_plan.old

    # Once it has left, it cannot be told from a broker that is down.
    - name: Note which broker leaves first
      ansible.builtin.copy:
        dest: "{{ upgrade_moving }}/first"
        content: "{{ upgrade_plan.first }}\n"
        mode: "0600"
      when: upgrade_plan.first | length > 0

    - name: Take it out of the old cluster
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: expel
      vars:
        rabbitmq_expelled: "{{ [upgrade_plan.first] | select | canopsis_nodes(hostvars) }}"
      when: inventory_hostname == upgrade_plan.keeper and upgrade_plan.first in upgrade_plan.old

    - name: Begin the new cluster with it
      when: inventory_hostname == upgrade_plan.first
      block:
        - name: Replace it
          ansible.builtin.import_role:
            name: upgrade
            tasks_from: replace
          when: inventory_hostname in upgrade_plan.old

        - name: Start it
          ansible.builtin.import_role:
            name: rabbitmq
            tasks_from: begin

        - name: Wait until it answers
          ansible.builtin.command:
            argv: ["{{ upgrade_prefix }}/bin/rabbitmqctl", --quiet, await_startup, --timeout, "120"]
          register: upgrade_first
          changed_when: false
          # The command does not wait for a node that has no name yet.
          until: upgrade_first.rc == 0
          retries: 30
          delay: 1

        - name: Let clients in
          ansible.builtin.import_role:
            name: upgrade
            tasks_from: cluster
          vars:
            upgrade_move: [open]

    - name: Send the old cluster's clients there, and take out the messages that are left
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: cluster
      vars:
        upgrade_move: [close, pack]
      when: inventory_hostname == upgrade_plan.keeper

    - name: Note that the old cluster is empty
      ansible.builtin.copy:
        dest: "{{ upgrade_moving }}/packed"
        content: "{{ upgrade_plan.keeper }}\n"
        mode: "0600"
      when: upgrade_plan.keeper | length > 0

    - name: Replace the other brokers
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: replace
      when: inventory_hostname in upgrade_plan.old and inventory_hostname != upgrade_plan.first

    - name: Start them
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: begin

    - name: Let them join
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: cluster

    - name: Hand over the messages that were left
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: cluster
      vars:
        upgrade_move: [unpack]
      throttle: 1

- name: RabbitMQ restarts, host by host
  hosts: rabbitmq
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Restart what runs and has changed
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: restart

- name: RabbitMQ settles
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Settle
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: settle

    - name: Note that the move is over
      ansible.builtin.file:
        path: "{{ canopsis_prefix | default('/opt/canopsis') }}/var/lib/rabbitmq/moving"
        state: absent
