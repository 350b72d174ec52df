---
# Purpose    Says what is wrong on every host and what mends it. The worst comes first.
# Usage      ansible-playbook -i INVENTORY playbooks/doctor.yml [-e doctor_report=FILE]
# Variables  doctor_report  a file on the controller that gets the findings as JSON, [] when there are none
# Never      starts or changes anything. It ends with an error when a host does not answer or finds more than warnings.
- name: Stored variables
  ansible.builtin.import_playbook: parts/variables.yml

- name: Examine every host
  hosts: canopsis
  check_mode: false
  tasks:
    - name: Ask its doctor
      ansible.builtin.command:
        argv: ["{{ canopsis_prefix | default('/opt/canopsis') }}/bin/canopsis", doctor, --json]
      register: doctor_answer
      changed_when: false
      # Whatever the command says, or that it is missing, becomes a finding.
      failed_when: doctor_answer.rc is not defined
      ignore_unreachable: true

    - name: Put the answers together
      ansible.builtin.set_fact:
        doctor_findings: "{{ ansible_play_hosts_all | canopsis_doctor_findings(hostvars) }}"

    - name: Tell the findings, once for all hosts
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

        - name: Show what is wrong
          ansible.builtin.assert:
            that: doctor_findings | rejectattr('severity', 'eq', 'warning') | length == 0
            success_msg: "{{ doctor_findings | canopsis_doctor_text }}"
            fail_msg: "{{ doctor_findings | canopsis_doctor_text }}"
