---
- name: Set up the prefix
  canopsis_files:
    root: "{{ environment_prefix }}"
    directories:
      - {path: etc, mode: "0755"}
      - {path: etc/supervisord.d, mode: "0755"}
      - {path: etc/engines, mode: "0755"}
      - {path: etc/packages, mode: "0755"}
      - {path: var/lib, mode: "0755"}
      - {path: var/cache, mode: "0755"}
      - {path: var/log, mode: "0750"}
      - {path: var/log/engines, mode: "0750"}
      - {path: var/run, mode: "0755"}
      - {path: var/backups, mode: "0750"}

# The host builds from a copy inside the prefix, because its user need not be able to read the checkout.
- name: Transfer the sources
  ansible.builtin.include_tasks: sources.yml
  when: environment_bring | bool

- name: Transfer the bundle
  ansible.builtin.copy:
    src: "{{ environment_bundle }}"
    dest: "{{ environment_from }}"
    mode: "0644"
  when: environment_bundle | length > 0

- name: Transfer the site's own packages
  ansible.builtin.include_tasks: wheels.yml
  when: environment_own_packages | length > 0

- name: Say what is installed
  ansible.builtin.command:
    argv: ["{{ environment_build }}", list, --json, --prefix, "{{ environment_prefix }}"]
  register: environment_listed
  changed_when: false
  check_mode: false
  when: ansible_check_mode and canopsis_host_deployed
  vars:
    canopsis_host_deployed: "{{ ansible_facts['canopsis_host']['deployed'] }}"

- name: Install the packages
  ansible.builtin.command:
    argv: >-
      {{ [environment_build, 'install', '--prefix', environment_prefix]
         + (['--from', environment_from] if environment_from else []) + environment_packages }}
  register: environment_installed
  changed_when: environment_installed.stdout is search('(?m)^  installed ')

- name: Remember the releases
  ansible.builtin.set_fact:
    environment_releases: >-
      {{ (environment_installed.stdout | default('') or environment_listed.stdout | default('')) | canopsis_releases }}
