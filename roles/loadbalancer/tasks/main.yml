---
- name: Install the packages
  ansible.builtin.import_tasks: install.yml

- name: Write the configuration
  ansible.builtin.import_tasks: configure.yml

- name: Start the services
  ansible.builtin.import_tasks: service.yml
