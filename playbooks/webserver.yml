---
# Purpose    Deploys only the webserver tier, with its own preflight and environment.
# Usage      ansible-playbook -i INVENTORY playbooks/webserver.yml
# Variables  those of the role webserver.
# Never      touches brokers and databases, nor data.
- name: Preflight
  ansible.builtin.import_playbook: preflight.yml

- name: Environment
  ansible.builtin.import_playbook: environment.yml

- name: Tier webserver
  hosts: webserver
  any_errors_fatal: true
  tasks:
    - name: Deploy
      ansible.builtin.import_role:
        name: webserver
      tags: [webserver]
