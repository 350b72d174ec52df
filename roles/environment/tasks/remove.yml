---
# Unless canopsis_purge_data is set, the databases and their secrets are kept, so that a new deployment can reuse them.
- name: Remove the site
  ansible.builtin.command:
    argv: >-
      {{ [environment_build, 'remove', '--prefix', environment_prefix, '--yes']
         + ([] if canopsis_purge_data | default(false) | bool else ['--keep-data']) }}
    removes: "{{ environment_prefix }}/var/lib/packages"

- name: Purge the data that an earlier removal kept
  ansible.builtin.file:
    path: "{{ environment_prefix }}/{{ item }}"
    state: absent
  loop: [etc, var]
  when: canopsis_purge_data | default(false) | bool
