---
- name: Write the configuration
  ansible.builtin.import_tasks: configure.yml

- name: Set up the API accounts
  ansible.builtin.import_tasks: users.yml
  tags: [webserver_users]

- name: Start the service
  ansible.builtin.import_tasks: service.yml

- name: Apply the configuration as code
  ansible.builtin.import_tasks: apply.yml
  tags: [webserver_config]
