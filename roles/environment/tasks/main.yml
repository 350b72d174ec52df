---
- name: Check the variables
  ansible.builtin.import_tasks: assert.yml

- name: Set up the site's user
  ansible.builtin.import_tasks: users.yml

- name: Install the packages
  ansible.builtin.import_tasks: install.yml

- name: Save the given variables
  ansible.builtin.import_tasks: variables.yml

- name: Write secrets and shared configuration
  ansible.builtin.import_tasks: configure.yml
