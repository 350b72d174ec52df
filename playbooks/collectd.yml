---
# Purpose    Deploys only the collectd tier, with its own preflight and environment.
# Usage      ansible-playbook -i INVENTORY playbooks/collectd.yml
# Variables  those of the role collectd.
# Never      touches brokers and databases, nor data.
- name: Preflight
  ansible.builtin.import_playbook: preflight.yml

- name: Environment
  ansible.builtin.import_playbook: environment.yml

- name: Tier collectd
  hosts: collectd
  any_errors_fatal: true
  tasks:
    - name: Deploy
      ansible.builtin.import_role:
        name: collectd
      tags: [collectd]
