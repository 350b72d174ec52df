---
# The step rotate_step of rotate-secrets.yml: its accounts, then its record, then a deployment. In this order no host is ever
# told to use an account that is not there.
- name: Begin the step {{ rotate_step | default('') }}
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Check that no host has dropped out
      ansible.builtin.import_role:
        name: preflight
        tasks_from: health

    - name: Go to the step
      ansible.builtin.set_fact:
        rotate_installed: "{{ environment_releases is defined }}"
        rotate_begins: "{{ rotate_state.record.step != rotate_step }}"
        rotate_state: "{{ rotate_state | canopsis_rotation_advanced(rotate_plan.parts, rotate_step, now().timestamp()) }}"
      run_once: true

    - name: Say what becomes of the certificates
      ansible.builtin.set_fact:
        tls_ca_step: "{{ rotate_step if 'authority' in rotate_plan.parts else '' }}"
        # A new authority signs new ones anyway.
        tls_renew_before: >-
          {{ rotate_state.record.since if 'certificates' in rotate_plan.parts and 'authority' not in rotate_plan.parts else 0 }}
      run_once: true

- name: Accounts of MongoDB
  hosts: mongodb
  any_errors_fatal: true
  tasks:
    - name: Set up the users
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: cluster
      when: rotate_begins and 'database' in rotate_plan.parts

- name: Accounts of RabbitMQ
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Set up the users
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: users
      when: rotate_begins and 'broker' in rotate_plan.parts

- name: Accounts of the API
  hosts: webserver
  any_errors_fatal: true
  tasks:
    - name: Set up the users
      ansible.builtin.import_role:
        name: webserver
        tasks_from: users
      when: rotate_begins and 'api' in rotate_plan.parts

- name: Record the step
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Check that no host has dropped out
      ansible.builtin.import_role:
        name: preflight
        tasks_from: health

    - name: Tell every host
      ansible.builtin.import_role:
        name: rotate
        tasks_from: configure
      when: rotate_begins

- name: Deploy the step
  ansible.builtin.import_playbook: ../site.yml
