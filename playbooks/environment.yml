---
# Purpose    Installs packages, secrets, shared configuration and supervisord.
# Usage      ansible-playbook -i INVENTORY playbooks/environment.yml
# Variables  those of the roles environment and supervisor.
# Never      starts or stops a service.
- name: Environment
  hosts: canopsis
  any_errors_fatal: true
  tasks:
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
