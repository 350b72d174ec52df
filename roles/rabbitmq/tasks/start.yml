---
# Starts the server without waiting, so that all servers start in parallel.
- name: Check the variables
  ansible.builtin.import_tasks: assert.yml

- name: Write the configuration
  ansible.builtin.import_tasks: configure.yml

- name: Start the server
  ansible.builtin.import_tasks: service.yml
