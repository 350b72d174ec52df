---
- name: Set up the users
  ansible.builtin.import_tasks: users.yml
  tags: [rabbitmq_users, rabbitmq_policies]

- name: Check that the broker is healthy
  ansible.builtin.import_tasks: health.yml
