---
# What does not run starts on all hosts at once; what runs restarts on one host after the other, each well before the next.
- name: Start the web server and its streams
  canopsis_supervisor:
    prefix: "{{ webserver_prefix }}"
    programs: [webserver, webstream]
    drifted: "{{ webserver_files is changed }}"
    written: "{{ webserver_files.paths }}"
    hold: true
  register: webserver_begun
  vars:
    ansible_python_interpreter: "{{ webserver_prefix }}/opt/canopsis/current/bin/python"
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])

- name: Restart what changed
  canopsis_supervisor:
    prefix: "{{ webserver_prefix }}"
    programs: [webserver, webstream]
    drifted: "{{ webserver_files is changed }}"
    written: "{{ webserver_files.paths }}"
  vars:
    ansible_python_interpreter: "{{ webserver_prefix }}/opt/canopsis/current/bin/python"
  throttle: 1
  when: webserver_begun.held | default([]) | length > 0
