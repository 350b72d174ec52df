---
# Purpose    Deploys only the mongodb tier, with its own preflight and environment.
# Usage      ansible-playbook -i INVENTORY playbooks/mongodb.yml
# Variables  those of the role mongodb.
# Never      touches another tier; removes no member and no data.
- name: Preflight
  ansible.builtin.import_playbook: preflight.yml

- name: Environment
  ansible.builtin.import_playbook: environment.yml

- name: MongoDB begins
  hosts: mongodb
  any_errors_fatal: true
  tasks:
    - name: Begin
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: begin
      tags: [mongodb]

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
