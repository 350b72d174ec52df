---
# The beginning of rotate-secrets.yml, which changes nothing. canopsis-deploy runs it alone first, to learn which values to make.
- name: Stored variables
  ansible.builtin.import_playbook: variables.yml

- name: Prepare
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Refuse a part of the tasks
      ansible.builtin.assert:
        that: ansible_run_tags | list == ['all'] and ansible_skip_tags | length == 0
        quiet: true
        fail_msg: "Nothing was changed: a rotation needs every task. Run it without --tags and --skip-tags; -e which=… chooses the secrets."
      tags: [always]

- name: Preflight
  ansible.builtin.import_playbook: ../preflight.yml

- name: Plan
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Plan the rotation
      ansible.builtin.import_role:
        name: rotate

    - name: Report the plan
      ansible.builtin.import_role:
        name: rotate
        tasks_from: apply
