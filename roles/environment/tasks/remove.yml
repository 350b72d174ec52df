---
# Without canopsis_purge_data the databases and the secrets they were made with stay, for a site to take up again.
- name: Remove the site
  ansible.builtin.command:
    argv: >-
      {{ [environment_build, 'remove', '--prefix', environment_prefix, '--yes']
         + ([] if canopsis_purge_data | default(false) | bool else ['--keep-data']) }}
    removes: "{{ environment_prefix }}/var/lib/packages"

- name: Delete what an earlier removal kept
  ansible.builtin.file:
    path: "{{ environment_prefix }}/{{ item }}"
    state: absent
  loop: [etc, var]
  when: canopsis_purge_data | default(false) | bool
