---
# Follows observe.yml. Nothing that runs, or would run after a reboot, changes.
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
