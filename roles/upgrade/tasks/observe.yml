---
- name: Refuse a part of the site, and a host without Canopsis
  ansible.builtin.assert:
    that:
      - ansible_play_hosts_all | length == groups['canopsis'] | length
      - ansible_facts['canopsis_host']['deployed']
    quiet: true
    fail_msg: >-
      Nothing was changed: an upgrade needs every host, so run it without --limit. A new host gets Canopsis from
      site.yml; a host that is gone leaves by remove-host.yml.

- name: Check how far a rotation of secrets has come
  ansible.builtin.import_role:
    name: rotate
    tasks_from: observe

- name: Refuse to begin while secrets have two values
  ansible.builtin.assert:
    that: rotate_state.record.step | length == 0 and rotate_state.waiting | length == 0
    quiet: true
    fail_msg: "Nothing was changed: a rotation of secrets is not finished. Run canopsis-deploy rotate-secrets first."
  run_once: true

- name: Transfer what the packages are made of
  ansible.builtin.import_role:
    name: environment
    tasks_from: transfer

- name: List the installed packages
  ansible.builtin.import_role:
    name: environment
    tasks_from: observe

- name: Find the operator's own mongod
  ansible.builtin.import_role:
    name: mongodb
    tasks_from: install
  when: "'mongodb' in group_names and 'mongodb' not in environment_packages"

- name: Compare the servers' configuration with this release's, without writing it
  check_mode: true
  diff: false
  vars:
    environment_releases: "{{ environment_before.stdout | canopsis_releases }}"
  block:
    - name: Compare the configuration of MongoDB
      ansible.builtin.import_role:
        name: mongodb
        tasks_from: configure
      when: "'mongodb' in group_names"

    - name: Compare the configuration of RabbitMQ
      ansible.builtin.import_role:
        name: rabbitmq
        tasks_from: configure
      when: "'rabbitmq' in group_names"

# Fetching and building take minutes, so the operator first gets what the installed packages already tell.
- name: Show the preliminary plan
  ansible.builtin.debug:
    msg: "{{ ansible_play_hosts_all | canopsis_preliminary_plan(hostvars) }}\n"
  run_once: true
  when: upgrade_back | length == 0

- name: Build the newest packages
  ansible.builtin.import_role:
    name: environment
    tasks_from: stage

- name: Look for an unfinished upgrade
  ansible.builtin.stat:
    path: "{{ item }}"
    get_checksum: false
  loop: ["{{ upgrade_mark }}", "{{ upgrade_moving }}"]
  register: upgrade_unfinished

# Brokers that move are started by the move.
- name: Start the servers that it left stopped
  ansible.builtin.command:
    argv: ["{{ upgrade_prefix }}/bin/service", "{{ item }}", start]
  loop: >-
    {{ (['mongodb'] if 'mongodb' in group_names else [])
       + (['rabbitmq-server'] if 'rabbitmq' in group_names and not (upgrade_unfinished.results | last).stat.exists else []) }}
  changed_when: true
  when: (upgrade_unfinished.results | first).stat.exists and upgrade_back | length == 0

- name: Remember the new release
  ansible.builtin.set_fact:
    upgrade_release: "{{ upgrade_prefix }}/opt/canopsis/{{ (environment_staged.stdout | canopsis_offered).canopsis }}"

- name: Look at the servers
  canopsis_versions:
    prefix: "{{ upgrade_prefix }}"
    database: "{{ upgrade_database if 'mongodb' in group_names else omit }}"
    broker: "{{ 'rabbitmq' in group_names }}"
    service: "{{ group_names | intersect(['engines', 'webserver']) | sort | first | default('') }}"
    timeout: "{{ upgrade_wait_seconds }}"
  register: upgrade_seen
  vars:
    ansible_python_interpreter: "{{ upgrade_release }}/bin/python"
