---
# Programs that run go on as they are; their roles restart them, host by host.
- name: Put the packages in use
  ansible.builtin.command:
    argv: >-
      {{ [environment_build, 'update', '--back' if environment_back | bool else '--fetched']
         + environment_options + environment_switched }}
  register: environment_updated
  changed_when: environment_updated.stdout is search('(?m)^  installed ')
  # The series of MongoDB's data is read from its files, which follow a change within a minute.
  until: environment_updated.rc != 0 or environment_updated.stderr is not search('mongodb stays at ')
  retries: 40
  delay: 3
  when: environment_switched | length > 0

- name: Remember their releases
  ansible.builtin.set_fact:
    environment_releases: "{{ environment_releases | default({}) | combine(environment_updated.stdout | default('') | canopsis_releases) }}"
