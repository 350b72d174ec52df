---
# The next run knows by it that the backup is made, and that a stopped server is its own to start.
- name: Note that an upgrade has begun
  ansible.builtin.copy:
    dest: "{{ upgrade_mark }}"
    content: "{{ upgrade_plan.text }}\n"
    mode: "0644"
    force: "{{ upgrade_plan.backup }}"
  when: upgrade_plan.steps | length > 0

- name: Put the packages in use that need no step between
  ansible.builtin.import_role:
    name: environment
    tasks_from: switch
  vars:
    environment_switched: "{{ upgrade_plan.switch[inventory_hostname] }}"
    environment_back: "{{ upgrade_plan.back }}"
