---
# Every playbook starts with this play. A local site stores its variables in its prefix; other sites keep them in the inventory.
- name: Load the stored variables
  hosts: canopsis
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Load the stored settings of a local site
      when:
        - environment_secrets_generate | default(false) | bool
        - ansible_connection | default('ssh') == 'local'
      vars:
        stored_ports_file: "{{ canopsis_prefix | default('/opt/canopsis') }}/var/lib/site.info"
      tags: [always]
      block:
        - name: Find the stored variables
          ansible.builtin.set_fact:
            stored_variables: >-
              {{ canopsis_prefix | default('/opt/canopsis') | canopsis_local_variables(canopsis_confirm_variables | default('')) }}

        - name: Fail if the stored variables cannot be used
          ansible.builtin.assert:
            that: stored_variables.problem | length == 0
            fail_msg: "Nothing was changed: {{ stored_variables.problem }}"
            quiet: true
          when: stored_variables_required | default(false)

        - name: Show why the stored variables are ignored
          ansible.builtin.debug:
            msg: "{{ stored_variables.problem }}"
          when: stored_variables.problem | length > 0

        # Variables given with -e take precedence.
        - name: Include the stored variables
          ansible.builtin.include_vars: "{{ stored_variables.path }}"
          no_log: true
          when: stored_variables.path | length > 0

        - name: Load the stored base port
          ansible.builtin.set_fact:
            canopsis_port_base: >-
              {{ lookup('ansible.builtin.file', stored_ports_file) | regex_findall('(?m)^port_base ([0-9]+)$')
                 | first | default(canopsis_port_base | default(8082)) | int }}
          when: stored_ports_file is file
