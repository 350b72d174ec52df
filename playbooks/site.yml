---
# Purpose    Deploys the site to all its hosts. Run it again to repair, update or grow: only what differs is changed,
#            only what changed restarts, one host after the other where it runs already.
# Usage      ansible-playbook -i INVENTORY site.yml [--limit HOST] [--check --diff]
# Variables  those of the roles, see docs/multiple-hosts.md. A group mongodb or rabbitmq without hosts is passed over; then
#            canopsis_mongodb_url or canopsis_amqp_url says which cluster is used instead.
#            canopsis_confirm_retention  the prefix, typed: applies a shorter retention, which deletes older data
# Never      removes a member of a cluster, or deletes data without that confirmation.
- name: Preflight
  ansible.builtin.import_playbook: preflight.yml

- name: Environment
  ansible.builtin.import_playbook: environment.yml

# Both servers are started before either is waited for.
- name: MongoDB begins
  hosts: mongodb
  any_errors_fatal: true
  tasks:
    - name: Begin
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: begin
      tags: [mongodb]

- name: RabbitMQ begins
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Begin
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: begin
      tags: [rabbitmq]

- name: MongoDB restarts, host by host
  hosts: "{{ groups['mongodb'] | default([]) | canopsis_primary_last(hostvars | default({})) }}"
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Restart what runs and has changed
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: restart
      tags: [mongodb]

- name: MongoDB settles
  hosts: mongodb
  any_errors_fatal: true
  tasks:
    - name: Settle
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: settle
      tags: [mongodb]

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

- name: Engines
  hosts: engines
  any_errors_fatal: true
  tasks:
    - name: Set up the engines
      ansible.builtin.import_role:
        name: engines
      tags: [engines]

- name: Web server
  hosts: webserver
  any_errors_fatal: true
  tasks:
    - name: Set up the web server
      ansible.builtin.import_role:
        name: webserver
      tags: [webserver]

- name: Collectd
  hosts: collectd
  any_errors_fatal: true
  tasks:
    - name: Set up collectd
      ansible.builtin.import_role:
        name: collectd
      tags: [collectd]

- name: Boot
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Start the site at boot
      ansible.builtin.import_role:
        name: supervisor
        tasks_from: boot
      tags: [supervisor]

- name: Smoke
  hosts: webserver
  any_errors_fatal: true
  tasks:
    - name: Run the smoke test
      ansible.builtin.import_role:
        name: smoke
      tags: [smoke]
