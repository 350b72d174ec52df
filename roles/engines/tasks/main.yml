---
- name: Write the configuration
  ansible.builtin.import_tasks: configure.yml

- name: Migrate the database
  ansible.builtin.import_tasks: install.yml

- name: Start the services
  ansible.builtin.import_tasks: service.yml
