---
# Purpose    Looks at every host and at the inventory, and shows all that is wrong in one table.
# Usage      ansible-playbook -i INVENTORY playbooks/preflight.yml [-e preflight_report=FILE]
# Variables  those of the role preflight; preflight_report gets all findings as JSON, on the controller.
# Never      changes anything on a host.
- name: Stored variables
  ansible.builtin.import_playbook: parts/variables.yml
  vars:
    stored_variables_required: true

- name: Inventory
  hosts: localhost
  connection: local
  vars:
    ansible_become: false
  tasks:
    - name: Refuse an inventory without a site
      ansible.builtin.assert:
        that: groups['canopsis'] | default([]) | length > 0
        quiet: true
        fail_msg: >-
          The inventory has no host in the group canopsis: inventories/small shows how its tiers mongodb, rabbitmq,
          engines, webserver and collectd are nested in it.
      tags: [preflight, always]

- name: Preflight
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Inspect every host before any is changed
      ansible.builtin.import_role:
        name: preflight
      when: preflight_passed is not defined
      tags: [preflight, always]

    # A playbook may import several others, and later hosts are no longer as the inventory left them.
    - name: Inspect only once in a run
      ansible.builtin.set_fact:
        preflight_passed: true
      tags: [preflight, always]
