---
# The beginning of rotate-secrets.yml, which changes nothing. canopsis-deploy runs it alone first, to learn which values to make.
- name: Prepare
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Refuse a part of the tasks
      ansible.builtin.assert:
        that: ansible_run_tags | list == ['all'] and ansible_skip_tags | length == 0
        quiet: true
        fail_msg: "Nothing was changed: a rotation needs every task. Run it without --tags and --skip-tags; -e which=… chooses the secrets."
      tags: [always]

    # Without them each step would deploy a site of build-install.sh with other ports and settings.
    - name: Take over what a local site was built with
      when: environment_secrets_generate | default(false) | bool
      vars:
        rotate_site: "{{ canopsis_prefix | default('/opt/canopsis') }}"
      block:
        - name: Take over its variables
          ansible.builtin.include_vars: "{{ rotate_site }}/etc/variables.json"
          no_log: true
          when: (rotate_site ~ '/etc/variables.json') is file

        - name: Take over its ports
          ansible.builtin.set_fact:
            canopsis_port_base: >-
              {{ lookup('ansible.builtin.file', rotate_site ~ '/var/lib/site.info') | regex_findall('(?m)^port_base ([0-9]+)$')
                 | first | default(canopsis_port_base) | int }}
          when: (rotate_site ~ '/var/lib/site.info') is file

- name: Preflight
  ansible.builtin.import_playbook: ../preflight.yml

- name: Plan
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Plan the rotation
      ansible.builtin.import_role:
        name: rotate

    - name: Report the plan
      ansible.builtin.import_role:
        name: rotate
        tasks_from: apply
