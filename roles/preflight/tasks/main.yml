---
- name: Check the release of Ansible
  ansible.builtin.assert:
    that: (ansible_version.major, ansible_version.minor) >= (2, 19)
    quiet: true
    fail_msg: Deploying Canopsis needs ansible-core 2.19, and this is {{ ansible_version.full }}. Install a newer one.
  run_once: true

- name: Inspect the host
  ansible.builtin.import_tasks: observe.yml

- name: Evaluate the findings
  ansible.builtin.import_tasks: assert.yml
