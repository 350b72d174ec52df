---
- name: Migrate the database
  ansible.builtin.command:
    argv: ["{{ engines_prefix }}/bin/canopsis", migrate, --json]
  register: engines_migrated
  changed_when: (engines_migrated.stdout | from_json).changed
  run_once: true
