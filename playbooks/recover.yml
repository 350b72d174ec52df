---
# Purpose    Recovers a site whose brokers or databases have lost their majority. The site continues with the surviving members.
#            A cluster that still has its majority is left unchanged.
# Usage      ansible-playbook -i INVENTORY playbooks/recover.yml -e canopsis_confirm_recover=PREFIX [--limit '!DEAD']
#            Then replace each lost host with a blank one and run site.yml.
# Variables  canopsis_confirm_recover  set it to the prefix to accept losing the data that only a lost member had
#            rabbitmq_lost             list of permanently lost broker nodes; their queues continue from a surviving replica
# Refuses    to run without canopsis_confirm_recover.
# Never      deletes the data of a member that can be started.
- name: Load the stored variables
  ansible.builtin.import_playbook: parts/variables.yml

- name: Check the confirmation
  hosts: canopsis
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Require confirmation of the recovery
      ansible.builtin.assert:
        that: canopsis_confirm_recover | default('') == canopsis_prefix | default('/opt/canopsis')
        quiet: true
        fail_msg: >-
          This continues with the surviving cluster members; data that only a lost member had is lost.
          Hosts that never come back are left out by --limit '!HOST'. To continue, pass
          -e canopsis_confirm_recover={{ canopsis_prefix | default('/opt/canopsis') }}

- name: Recover MongoDB
  hosts: mongodb
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Recover the replica set
      ansible.builtin.import_role:
        name: canopsis.canopsis.mongodb
        tasks_from: recover

- name: Recover RabbitMQ
  hosts: rabbitmq
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Recover the cluster
      ansible.builtin.import_role:
        name: canopsis.canopsis.rabbitmq
        tasks_from: recover
