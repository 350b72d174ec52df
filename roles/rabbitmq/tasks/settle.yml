---
- name: Set up the users
  ansible.builtin.import_tasks: users.yml
  tags: [rabbitmq_users, rabbitmq_policies]

- name: Check that it is healthy
  ansible.builtin.import_tasks: health.yml
