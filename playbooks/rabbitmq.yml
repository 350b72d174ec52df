---
# Purpose    Deploys only the rabbitmq tier, with its own preflight and environment.
# Usage      ansible-playbook -i INVENTORY playbooks/rabbitmq.yml
# Variables  those of the role rabbitmq.
# Never      touches another tier; removes no member and no data.
- name: Preflight
  ansible.builtin.import_playbook: preflight.yml

- name: Environment
  ansible.builtin.import_playbook: environment.yml

- name: RabbitMQ begins
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Begin
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: begin
      tags: [rabbitmq]

# Before the restarts: of three brokers one may be away, of two none.
- name: RabbitMQ joins
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Form the cluster
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: cluster
      tags: [rabbitmq]

- name: RabbitMQ restarts, host by host
  hosts: rabbitmq
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Restart what runs and has changed
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: restart
      tags: [rabbitmq]

- name: RabbitMQ settles
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Settle
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: settle
      tags: [rabbitmq]
