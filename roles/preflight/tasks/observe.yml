---
- name: Check the release of Ansible
  ansible.builtin.assert:
    that: (ansible_version.major, ansible_version.minor) >= (2, 22)
    quiet: true
    fail_msg: Deploying Canopsis needs ansible-core 2.22 or later, and this is {{ ansible_version.full }}. Install a newer one.
  run_once: true

- name: Collect the host's resources
  canopsis.canopsis.canopsis_capacity:
    name: "{{ inventory_hostname }}"
    prefix: "{{ preflight_prefix }}"
    user: "{{ preflight_user }}"
    data_path: "{{ preflight_data_path }}"
    roles: "{{ group_names | difference(['canopsis', 'ungrouped']) }}"
    running_gb: "{{ preflight_disk_running_gb }}"
    disk_gb: "{{ preflight_disk_gb }}"
    memory_mb: "{{ preflight_memory_mb }}"
    login: "{{ 'root' if ansible_connection | default('ssh') == 'local' else ansible_user | default('') }}"
    read_share: "{{ preflight_read_share }}"
    ports: "{{ preflight_ports }}"
    names: "{{ groups | canopsis.canopsis.canopsis_names(hostvars) }}"
    system_mongod: "{{ mongodb_source | default('') in ['apt', 'system'] }}"
    servers: "{{ canopsis_servers | default('') }}"
    mongodb_source: "{{ mongodb_source | default('conda-forge') }}"
    installs_packages: >-
      {{ environment_manage_user | default(ansible_connection | default('ssh') != 'local') | bool
         and not (canopsis_bundle | default('') or canopsis_from | default('')) }}
    asked_at: "{{ now().timestamp() }}"
  register: preflight_host
  # A host that cannot be inspected is reported in the table, together with the problems of the other hosts.
  ignore_unreachable: true
  failed_when: "'findings' not in preflight_host and 'msg' not in preflight_host"
  any_errors_fatal: false
  vars:
    # The site and its user may not exist yet.
    ansible_become: "{{ ansible_connection | default('ssh') != 'local' }}"
    ansible_become_user: root

# A blank broker must get the same servers as the cluster that it joins.
- name: Inspect the brokers that --limit leaves out
  canopsis.canopsis.canopsis_capacity:
    name: "{{ item }}"
    prefix: "{{ preflight_prefix }}"
    data_path: "{{ preflight_data_path }}"
  delegate_to: "{{ item }}"
  delegate_facts: true
  ignore_unreachable: true
  loop: "{{ groups['rabbitmq'] | default([]) | difference(ansible_play_hosts_all) }}"
  when: "'rabbitmq' in group_names and not inventory_hostname | canopsis.canopsis.canopsis_site_servers(groups, hostvars)"
  vars:
    ansible_become: true
    ansible_become_user: root

- name: Record the host's findings and missing secrets
  ansible.builtin.set_fact:
    preflight_site_servers: "{{ preflight_source }}"
    preflight_seen: >-
      {{ preflight_host.seen | canopsis.canopsis.canopsis_seen(now().timestamp(), preflight_broker_source)
         if 'seen' in preflight_host else {} }}
    preflight_findings: >-
      {{ (preflight_host | canopsis.canopsis.canopsis_reach_findings(inventory_hostname, hostvars[inventory_hostname]))
         + (inventory_hostname | canopsis.canopsis.canopsis_secret_findings(preflight_names, hostvars[inventory_hostname])) }}
  vars:
    preflight_source: "{{ inventory_hostname | canopsis.canopsis.canopsis_site_servers(groups, hostvars) }}"
    preflight_broker_source: "{{ (preflight_source or 'conda-forge') if 'rabbitmq' in group_names else '' }}"
    preflight_names: >-
      {{ [] if preflight_secrets_generated
         else group_names | canopsis.canopsis.canopsis_secret_names(canopsis_amqp_url | default(''), canopsis_mongodb_url | default('')) }}

- name: Compare the hosts with the inventory
  ansible.builtin.set_fact:
    preflight_site: >-
      {{ (groups | canopsis.canopsis.canopsis_inventory_findings(hostvars, preflight_even_members | bool))
         + (ansible_play_hosts | canopsis.canopsis.canopsis_host_findings(hostvars, preflight_limits))
         + (groups | canopsis.canopsis.canopsis_mongodb_findings(hostvars))
         + (groups | canopsis.canopsis.canopsis_safety_findings(hostvars)) }}
  vars:
    preflight_limits:
      clock_seconds: "{{ preflight_clock_seconds }}"
      systems: "{{ preflight_systems }}"
      ha_mode: "{{ rabbitmq_ha_mode | default('quorum') }}"
      upgrading: "{{ preflight_upgrading | bool }}"
      brokers: "{{ groups['rabbitmq'] | default([]) }}"
      servers: "{{ groups['rabbitmq'] | default([]) + groups['mongodb'] | default([]) }}"
  run_once: true
