---
# A part of upgrade.yml: the package upgrade_hop on every member, if the plan has it, and then the data in its series.
- name: MongoDB's package
  hosts: mongodb
  any_errors_fatal: true
  tasks:
    - name: Take the hop
      when: upgrade_hop in upgrade_plan.hops
      block:
        - name: Put the package in use
          ansible.builtin.import_role:
            name: environment
            tasks_from: switch
          vars:
            environment_switched: ["{{ upgrade_hop }}"]

        - name: Begin
          ansible.builtin.import_role:
            name: mongodb
            tasks_from: begin

- name: MongoDB restarts, host by host
  hosts: "{{ groups['mongodb'] | default([]) | canopsis_primary_last(hostvars | default({})) }}"
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Restart what runs and has changed
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: restart
      when: upgrade_hop in upgrade_plan.hops

- name: MongoDB's data
  hosts: mongodb
  any_errors_fatal: true
  tasks:
    - name: Raise it
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: apply
      vars:
        upgrade_raised: mongodb
