---
# Purpose    Deploys only the engines tier, with its own preflight and environment.
# Usage      ansible-playbook -i INVENTORY playbooks/engines.yml
# Variables  those of the role engines.
# Never      touches brokers and databases, nor data.
- name: Preflight
  ansible.builtin.import_playbook: preflight.yml

- name: Environment
  ansible.builtin.import_playbook: environment.yml

- name: Tier engines
  hosts: engines
  any_errors_fatal: true
  tasks:
    - name: Deploy
      ansible.builtin.import_role:
        name: engines
      tags: [engines]
