---
# Purpose    Takes a site off all its hosts. Run it again after an interruption.
# Usage      ansible-playbook -i INVENTORY playbooks/uninstall.yml -e canopsis_confirm_uninstall=PREFIX
# Variables  canopsis_confirm_uninstall  the prefix, typed: nothing is stopped without it
#            canopsis_purge_data=true    deletes the data and the secrets too
# Leaves     the user; without purge also var/lib/mongodb, var/lib/rabbitmq, var/log, var/backups and etc/secrets.yml in the prefix.
# Never      touches anything outside the prefix but its own systemd unit; the user canopsis stays.
- name: Stored variables
  ansible.builtin.import_playbook: parts/variables.yml

- name: Confirm
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Refuse without confirmation
      ansible.builtin.assert:
        that: canopsis_confirm_uninstall | default('') == canopsis_prefix | default('/opt/canopsis')
        quiet: true
        fail_msg: >-
          This stops and removes the site in {{ canopsis_prefix | default('/opt/canopsis') }}. To continue, pass
          -e canopsis_confirm_uninstall={{ canopsis_prefix | default('/opt/canopsis') }}

    - name: Refuse to remove the Ansible that runs this
      ansible.builtin.assert:
        that: not ansible_playbook_python.startswith((canopsis_prefix | default('/opt/canopsis')) ~ '/')
        quiet: true
        fail_msg: >-
          This ansible-playbook is a part of {{ canopsis_prefix | default('/opt/canopsis') }} itself.
          Take a local site away with ./build-install.sh remove, which asks before it deletes data.

    # Without it nothing can be stopped by name any more; an interrupted run may have got that far.
    - name: Check whether the package canopsis is still there
      ansible.builtin.stat:
        path: "{{ canopsis_prefix | default('/opt/canopsis') }}/opt/canopsis/current/bin/python"
      register: canopsis_python

- name: Collectd
  hosts: collectd
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: collectd
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: Web server
  hosts: webserver
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: webserver
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: Engines
  hosts: engines
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: engines
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: RabbitMQ
  hosts: rabbitmq
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: MongoDB
  hosts: mongodb
  tasks:
    - name: Remove
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: remove
      when: canopsis_python.stat.exists

- name: Environment
  hosts: canopsis
  tasks:
    - name: Remove supervisord
      ansible.builtin.import_role:
        name: supervisor
        tasks_from: remove

    - name: Remove the certificates
      ansible.builtin.import_role:
        name: tls
        tasks_from: remove

    - name: Remove what is left
      ansible.builtin.import_role:
        name: environment
        tasks_from: remove
