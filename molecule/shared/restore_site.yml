---
- name: Create the scenario's hosts from a saved site
  hosts: localhost
  connection: local
  gather_facts: false
  tasks:
    - name: Boot the saved site, and first deploy it if there is none
      ansible.builtin.command:
        argv:
          - "{{ ansible_playbook_python }}"
          - "{{ playbook_dir }}/saved_site.py"
          - "{{ lookup('ansible.builtin.env', 'MOLECULE_SCENARIO_NAME') }}"
      changed_when: true
