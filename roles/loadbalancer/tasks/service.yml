---
- name: Reload what has changed
  ansible.builtin.meta: flush_handlers

- name: Run the load balancer
  vars:
    ansible_become_user: root
  when: not (ansible_check_mode and loadbalancer_missing)
  block:
    - name: Start the services, now and at boot
      ansible.builtin.service:
        name: "{{ item }}"
        state: started
        enabled: true
      loop: "{{ ['haproxy', 'keepalived'] if loadbalancer_virtual_ip else ['haproxy'] }}"

    - name: Resume the web servers that an interrupted run left drained
      ansible.builtin.command:
        cmd: socat stdio {{ loadbalancer_socket }}
        stdin: "{{ groups['webserver'] | map('regex_replace', '^(.+)$', 'set server web/\\1 state ready') | join(';') }}"
      register: loadbalancer_resumed
      until: loadbalancer_resumed is success
      retries: 10
      delay: 1
      changed_when: false
