---
- name: Wait for the saved site to boot
  hosts: canopsis
  gather_facts: false
  tasks:
    - name: Wait until the site is healthy
      ansible.builtin.command: "{{ canopsis_prefix }}/bin/canopsis status"
      register: site_status
      until: site_status.rc == 0
      retries: 60
      delay: 5
      changed_when: false
