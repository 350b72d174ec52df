---
# Builds the newest packages beside those in use. Nothing that runs, or would run after a reboot, changes.
- name: List what is installed
  ansible.builtin.command:
    argv: ["{{ environment_build }}", list, --json, --prefix, "{{ environment_prefix }}"]
  register: environment_before
  changed_when: false
  check_mode: false

# With low priority: the site runs meanwhile.
- name: Build the newest packages beside those in use
  ansible.builtin.command:
    argv: "{{ ['nice', environment_build, 'build', '--newest'] + environment_options + environment_step + environment_packages }}"
  register: environment_staged
  changed_when: environment_staged.stdout is search('(?m)^  built ')
  vars:
    environment_step: >-
      {{ ['mongodb-7'] if 'mongodb' in environment_packages
                          and (environment_before.stdout | canopsis_releases).mongodb | default('') is match('6[.]') else [] }}
