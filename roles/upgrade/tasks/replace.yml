---
# The package is switched last: until then a run that comes again takes the broker for an old one, and begins here.
- name: Stop the old broker
  ansible.builtin.command:
    argv: ["{{ upgrade_prefix }}/bin/service", rabbitmq-server, stop]
  changed_when: true

- name: Put its data aside
  ansible.builtin.import_tasks: cluster.yml
  vars:
    upgrade_move: [retire]

- name: Put the new broker in use
  ansible.builtin.import_role:
    name: environment
    tasks_from: switch
  vars:
    environment_switched: [erlang, rabbitmq-server]
