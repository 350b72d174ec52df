---
# In a play with serial: 1, so that one member is away at a time. Does nothing where nothing that runs has changed.
- name: Wait until the others can do without it
  ansible.builtin.import_tasks: spare.yml
  when: mongodb_begun.held | default([]) | length > 0

- name: Restart mongod
  canopsis_supervisor:
    prefix: "{{ mongodb_prefix }}"
    programs: [mongodb]
    drifted: "{{ mongodb_files is changed }}"
    written: "{{ mongodb_files.paths }}"
  vars:
    ansible_python_interpreter: "{{ mongodb_prefix }}/opt/canopsis/current/bin/python"
  when: mongodb_begun.held | default([]) | length > 0

- name: Wait until it is healthy again
  canopsis_members:
    members: ["{{ mongodb_address }}:{{ mongodb_port }}"]
    tls_ca: "{{ mongodb_tls_ca }}"
  vars:
    ansible_python_interpreter: "{{ mongodb_prefix }}/opt/canopsis/current/bin/python"
  when: mongodb_begun.held | default([]) | length > 0
