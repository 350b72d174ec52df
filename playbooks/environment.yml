---
# Purpose    Installs packages, secrets, shared configuration and supervisord.
# Usage      ansible-playbook -i INVENTORY playbooks/environment.yml
# Variables  those of the roles environment and supervisor.
# Never      starts or stops a service.
- name: Stored variables
  ansible.builtin.import_playbook: parts/variables.yml
  vars:
    stored_variables_required: true

- name: Environment
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Check how far a rotation of secrets has come
      ansible.builtin.import_role:
        name: rotate
        tasks_from: observe
      when: rotate_plan is not defined
      tags: [always]

    - name: Check whether encryption is switched on or off
      ansible.builtin.import_role:
        name: tls
        tasks_from: observe
      tags: [environment, mongodb, rabbitmq, engines, webserver, collectd]

    - name: Set up certificates on the controller
      ansible.builtin.import_role:
        name: tls
        tasks_from: begin
      when: canopsis_tls | default(false) | bool
      tags: [environment, mongodb, rabbitmq, engines, webserver, collectd]

    - name: Install the environment
      ansible.builtin.import_role:
        name: environment
      when: not rotate_installed | default(false)
      tags: [environment, mongodb, rabbitmq, engines, webserver, collectd]

    - name: Write the shared configuration of a rotation's later step
      ansible.builtin.import_role:
        name: environment
        tasks_from: configure
      when: rotate_installed | default(false)
      tags: [environment, mongodb, rabbitmq, engines, webserver, collectd]

    - name: Give a new host the record of rotations
      ansible.builtin.import_role:
        name: rotate
        tasks_from: configure
      tags: [environment, mongodb, rabbitmq, engines, webserver, collectd]

    - name: Install the certificates
      ansible.builtin.import_role:
        name: tls
        tasks_from: settle
      when: canopsis_tls | default(false) | bool
      tags: [environment, mongodb, rabbitmq, engines, webserver, collectd]

    - name: Set up supervisord
      ansible.builtin.import_role:
        name: supervisor
      tags: [supervisor, mongodb, rabbitmq, engines, webserver, collectd]
