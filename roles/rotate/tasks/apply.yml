---
- name: Write the report
  ansible.builtin.copy:
    dest: "{{ rotate_report }}"
    content: "{{ {'lacking': rotate_plan.lacking, 'left': rotate_left, 'file': rotate_file, 'dry': ansible_check_mode} | to_json }}"
    mode: "0600"
  delegate_to: localhost
  run_once: true
  check_mode: false
  changed_when: false
  vars:
    rotate_left: "{{ rotate_plan.steps | reject('in', rotate_steps) | list }}"
    rotate_file: "{{ rotate_prefix ~ '/etc/secrets.yml' if environment_secrets_generate | default(false) | bool else '' }}"
    ansible_connection: local
    ansible_become: false
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: rotate_report | length > 0
