---
# Purpose    Diagnoses every host and suggests a fix for each problem. The most severe problems come first.
#            The run fails if a host is unreachable or has a finding more severe than a warning.
# Usage      ansible-playbook -i INVENTORY playbooks/doctor.yml [-e doctor_report=FILE]
# Variables  doctor_report  a file on the controller to write the findings to, as JSON ([] if there are none)
# Never      starts or changes anything.
- name: Load the stored variables
  ansible.builtin.import_playbook: parts/variables.yml

- name: Diagnose every host
  hosts: canopsis
  gather_facts: false
  check_mode: false
  tasks:
    - name: Run canopsis doctor
      ansible.builtin.command:
        argv: ["{{ canopsis_prefix | default('/opt/canopsis') }}/bin/canopsis", doctor, --json]
      register: doctor_answer
      changed_when: false
      # Any output of the command becomes a finding, and so does a missing command.
      failed_when: doctor_answer.rc is not defined
      ignore_unreachable: true

    - name: Merge the findings of all hosts
      ansible.builtin.set_fact:
        doctor_findings: >-
          {{ ansible_play_hosts_all | canopsis.canopsis.canopsis_doctor_findings(hostvars)
             + ([doctor_no_address] if doctor_urls | length > 1 else []) }}
      vars:
        doctor_urls: "{{ groups['webserver'] | default([]) | canopsis.canopsis.canopsis_console_urls(hostvars) }}"
        doctor_no_address:
          severity: warning
          where: the site
          what: has no common address
          effects: [a tool or a link that names one web server fails with that host]
          advice: set canopsis_site_name; see docs/production.md
          command: ""
          hosts: "{{ groups['webserver'] | default([]) }}"

    - name: Report the findings once for all hosts
      when: inventory_hostname == ansible_play_hosts | first
      block:
        - name: Write the report
          ansible.builtin.copy:
            dest: "{{ doctor_report | realpath }}"
            content: "{{ doctor_findings | to_nice_json }}\n"
            mode: "0600"
          changed_when: false
          delegate_to: localhost
          become: false
          vars:
            ansible_become: false
            ansible_connection: local
            ansible_python_interpreter: "{{ ansible_playbook_python }}"
          when: doctor_report | default('') | length > 0

        - name: Show the findings
          ansible.builtin.assert:
            that: doctor_findings | rejectattr('severity', 'eq', 'warning') | length == 0
            success_msg: "{{ doctor_findings | canopsis.canopsis.canopsis_doctor_text }}"
            fail_msg: "{{ doctor_findings | canopsis.canopsis.canopsis_doctor_text }}"
