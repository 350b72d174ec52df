---
- name: Configure and start mongod
  ansible.builtin.import_tasks: start.yml

- name: Restart mongod if its configuration or package changed
  ansible.builtin.import_tasks: restart.yml

- name: Form the replica set, create the users and check mongod
  ansible.builtin.import_tasks: initialize.yml
