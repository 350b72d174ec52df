---
- name: Validate the site's user and prefix
  ansible.builtin.assert:
    that:
      - environment_user != 'root'
      - environment_prefix is match('/[^\s%]+$')
    quiet: true
    fail_msg: >-
      environment_user is {{ environment_user }} and environment_prefix is {{ environment_prefix }}:
      the site never runs as root, and its prefix is an absolute path without spaces. Change canopsis_user or canopsis_prefix.

# A missing folder would be treated as empty, which would remove every custom package.
- name: Check that the folder of custom packages exists on the controller
  ansible.builtin.assert:
    that: >-
      environment_own_packages == ''
      or ((environment_own_packages | expanduser) is abs and (environment_own_packages | expanduser) is directory)
    quiet: true
    fail_msg: >-
      environment_own_packages is {{ environment_own_packages }}: it must be the absolute path of a folder of wheels on the controller.
      Create the folder (it may be empty), or leave the variable out.
