---
- name: Migrate the database
  ansible.builtin.command:
    argv: ["{{ engines_prefix }}/bin/canopsis", migrate, --json]
  register: engines_migrated
  changed_when: (engines_migrated.stdout | from_json).changed
  run_once: true

# They cannot read all that new ones write, and would make dead letters of good events. Events wait in the queues meanwhile.
- name: Stop the engines of an earlier database version on all hosts first
  ansible.builtin.command:
    argv: ["{{ engines_prefix }}/bin/service", amqp2engines, stop]
  changed_when: true
  when:
    - groups['engines'] | default([]) | length > 1 and not ansible_check_mode
    - (engines_migrated.stdout | from_json).older_engines | default([]) | length > 0
