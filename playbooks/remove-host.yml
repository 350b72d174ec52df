---
# Purpose    Takes one host out of a running site: it leaves both clusters, its services stop, its packages go.
# Usage      ansible-playbook -i INVENTORY playbooks/remove-host.yml -e canopsis_target=HOST
#            Then take HOST out of the inventory and run site.yml, which tells the other hosts.
# Variables  canopsis_target            the host, as the inventory names it
#            canopsis_target_dead=true  it does not answer and never will: only the others are worked on
#            canopsis_purge_data=true   its data and secrets go too
# Refuses    an unknown host, the last host of a tier, a member without which its cluster has no majority.
# Never      touches data of the other hosts. Run it again after an interruption: what is done already is passed over.
- name: Stored variables
  ansible.builtin.import_playbook: parts/variables.yml

- name: Target
  hosts: localhost
  connection: local
  vars:
    ansible_become: false
  tasks:
    - name: Refuse an unknown host
      ansible.builtin.assert:
        that: canopsis_target | default('') in groups['canopsis']
        quiet: true
        fail_msg: >-
          Give the host to remove: -e canopsis_target=HOST, one of {{ groups['canopsis'] | join(', ') }};
          '{{ canopsis_target | default('') }}' is none of them.

    - name: Refuse the last host of a tier
      ansible.builtin.assert:
        that: groups[item] | default([]) != [canopsis_target]
        quiet: true
        fail_msg: >-
          {{ canopsis_target }} is the last host of the tier {{ item }}: without it there is no site.
          playbooks/uninstall.yml takes a whole site away.
      loop: [mongodb, rabbitmq, engines, webserver]

    - name: Record the host to remove
      ansible.builtin.add_host:
        name: "{{ canopsis_target }}"
        groups: canopsis_leaving
      changed_when: false

    - name: Record the reachable hosts
      ansible.builtin.add_host:
        name: "{{ canopsis_target }}"
        groups: canopsis_answering
      changed_when: false
      when: not canopsis_target_dead | default(false) | bool

- name: The target
  hosts: canopsis_answering
  any_errors_fatal: true
  tasks:
    - name: Refuse to remove the Ansible that runs this
      ansible.builtin.assert:
        that: not ansible_playbook_python.startswith((canopsis_prefix | default('/opt/canopsis')) ~ '/')
        quiet: true
        fail_msg: This ansible-playbook is a part of the site itself. Run it from a separate controller.

    # Without it nothing can be stopped by name any more; an interrupted run may have got that far.
    - name: Check whether the package canopsis is still there
      ansible.builtin.stat:
        path: "{{ canopsis_prefix | default('/opt/canopsis') }}/opt/canopsis/current/bin/python"
      register: canopsis_python

# Both clusters are asked before anything stops.
- name: Check that it can leave RabbitMQ
  hosts: "rabbitmq:!canopsis_leaving"
  any_errors_fatal: true
  tasks:
    - name: Check whether it may leave
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: expel
      check_mode: true
      run_once: true
      when: canopsis_target in groups['rabbitmq']
      vars:
        rabbitmq_expelled: "{{ [canopsis_target] | canopsis_nodes(hostvars) }}"

- name: Check that it can leave MongoDB
  hosts: "mongodb:!canopsis_leaving"
  any_errors_fatal: true
  tasks:
    - name: Check whether it may leave
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: expel
      check_mode: true
      run_once: true
      when: canopsis_target in groups['mongodb']
      vars:
        mongodb_expelled: "{{ [canopsis_target] | canopsis_members(hostvars, canopsis_mongodb_port | default(27017)) }}"

- name: Web server drains
  hosts: "webserver:&canopsis_answering"
  any_errors_fatal: true
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: webserver
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: Engines drain
  hosts: "engines:&canopsis_answering"
  any_errors_fatal: true
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: engines
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: Collectd stops
  hosts: "collectd:&canopsis_answering"
  any_errors_fatal: true
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: collectd
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: Remove it from RabbitMQ
  hosts: "rabbitmq:!canopsis_leaving"
  any_errors_fatal: true
  tasks:
    - name: Remove it from the cluster
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: expel
      run_once: true
      when: canopsis_target in groups['rabbitmq']
      vars:
        rabbitmq_expelled: "{{ [canopsis_target] | canopsis_nodes(hostvars) }}"

- name: Its broker stops
  hosts: "rabbitmq:&canopsis_answering"
  any_errors_fatal: true
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: remove
      when: canopsis_python.stat.exists

    # All messages are with the others. A node that came back with this would believe to be a member still, and not start.
    - name: Delete its membership data
      ansible.builtin.file:
        path: "{{ canopsis_prefix | default('/opt/canopsis') }}/var/lib/rabbitmq"
        state: absent

- name: Remove it from MongoDB
  hosts: "mongodb:!canopsis_leaving"
  any_errors_fatal: true
  tasks:
    - name: Remove it from the cluster
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: expel
      run_once: true
      when: canopsis_target in groups['mongodb']
      vars:
        mongodb_expelled: "{{ [canopsis_target] | canopsis_members(hostvars, canopsis_mongodb_port | default(27017)) }}"

- name: Its mongod stops
  hosts: "mongodb:&canopsis_answering"
  any_errors_fatal: true
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: The rest of the target
  hosts: canopsis_answering
  any_errors_fatal: true
  tasks:
    - name: Remove supervisord
      ansible.builtin.import_role:
        name: supervisor
        tasks_from: remove

    - name: Remove what is left
      ansible.builtin.import_role:
        name: environment
        tasks_from: remove

- name: The other hosts
  hosts: localhost
  connection: local
  vars:
    ansible_become: false
  tasks:
    - name: Show the next steps
      ansible.builtin.debug:
        msg: >-
          {{ canopsis_target }} has left. Take it out of the inventory and run site.yml, which tells the other hosts.
          {{ 'The status reports its engines as missing until `canopsis engine forget ' ~ canopsis_target ~ '` on a host of engines.'
             if canopsis_target_dead | default(false) | bool and canopsis_target in groups['engines'] | default([]) else '' }}
