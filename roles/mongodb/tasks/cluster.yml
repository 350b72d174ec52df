---
# On every host in turn: which one acts follows from what is observed. The first administrator can be made only on the
# host that is primary, whichever that is.
- name: Form the replica set and create its users
  canopsis_replica_set:
    name: "{{ mongodb_replica_set }}"
    members: "{{ mongodb_members }}"
    address: "{{ mongodb_address }}:{{ mongodb_port }}"
    local: "{{ mongodb_local }}:{{ mongodb_port }}"
    actors: "{{ ansible_play_hosts | canopsis_members(hostvars, mongodb_port) }}"
    admin_password: "{{ ('mongodb_admin_password' | canopsis_in_use).value }}"
    admin_other_password: "{{ ('mongodb_admin_password' | canopsis_in_use).other }}"
    users: "{{ mongodb_services | canopsis_accounts('mongodb') }}"
    absent: "{{ mongodb_services | map(attribute='name') | canopsis_spare_accounts }}"
    tls_ca: "{{ mongodb_tls_ca }}"
    sync_timeout: "{{ mongodb_sync_seconds }}"
  vars:
    mongodb_services:
      # Who migrates also changes how long documents are kept.
      - {name: engines, roles: ["readWrite@{{ mongodb_database }}", "dbAdmin@{{ mongodb_database }}"]}
      - {name: webserver, roles: ["readWrite@{{ mongodb_database }}"]}
    ansible_python_interpreter: "{{ mongodb_prefix }}/opt/canopsis/current/bin/python"
  register: mongodb_set
  throttle: 1
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])

- name: Report what was left as it is
  ansible.builtin.debug:
    msg: "{{ mongodb_set.notes }}"
  when: mongodb_set.notes | default([]) | length > 0
