---
- name: Remove the load balancer
  vars:
    ansible_become_user: root
  block:
    - name: Find the services that this role has configured
      ansible.builtin.find:
        paths: [/etc/keepalived, /etc/haproxy]
        patterns: [keepalived.conf, haproxy.cfg]
        contains: "# Written by site.yml"
      register: loadbalancer_files

    - name: Stop the services
      ansible.builtin.service:
        name: "{{ item | dirname | basename }}"
        state: stopped
        enabled: false
      loop: "{{ loadbalancer_files.files | map(attribute='path') }}"

    - name: Delete the configuration and the certificates
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: "{{ loadbalancer_files.files | map(attribute='path') + ['/etc/haproxy/canopsis.pem', '/etc/haproxy/canopsis-ca.pem'] }}"
