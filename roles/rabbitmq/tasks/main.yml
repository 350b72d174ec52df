---
- name: Configure and start the broker
  ansible.builtin.import_tasks: start.yml

- name: Form the cluster
  ansible.builtin.import_tasks: cluster.yml

- name: Restart the broker if its configuration or package changed
  ansible.builtin.import_tasks: restart.yml

- name: Create the users and check the broker
  ansible.builtin.import_tasks: initialize.yml
