---
- name: List the installed packages
  ansible.builtin.command:
    argv: ["{{ environment_build }}", list, --json, --prefix, "{{ environment_prefix }}"]
  register: environment_before
  changed_when: false
  check_mode: false
