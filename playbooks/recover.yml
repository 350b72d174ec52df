---
# Purpose    Brings a site back whose brokers or databases have lost their majority. The members that are left go on.
# Usage      ansible-playbook -i INVENTORY playbooks/recover.yml -e canopsis_confirm_recover=PREFIX [--limit '!DEAD']
#            Then run site.yml, with a blank host in the place of each that is lost.
# Variables  canopsis_confirm_recover  the prefix, typed: what only a lost member knew is given up
#            rabbitmq_lost             list of the broker nodes that never come back; queues that died with them are dropped
# Refuses    a run without it. Clusters that have their majority are left as they are.
# Never      deletes the data of a member that can be started.
- name: Stored variables
  ansible.builtin.import_playbook: parts/variables.yml

- name: Confirm
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Refuse without confirmation
      ansible.builtin.assert:
        that: canopsis_confirm_recover | default('') == canopsis_prefix | default('/opt/canopsis')
        quiet: true
        fail_msg: >-
          This continues with the surviving cluster members; data that only a lost member had is lost.
          Hosts that never come back are left out by --limit '!HOST'. To continue, pass
          -e canopsis_confirm_recover={{ canopsis_prefix | default('/opt/canopsis') }}

- name: MongoDB
  hosts: mongodb
  any_errors_fatal: true
  tasks:
    - name: Recover
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: recover

- name: RabbitMQ
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Recover
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: recover
