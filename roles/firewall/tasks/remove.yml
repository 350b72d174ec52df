---
- name: Remove the firewall
  vars:
    ansible_become_user: root
  block:
    - name: Look for the unit
      ansible.builtin.stat:
        path: /etc/systemd/system/canopsis-firewall.service
      register: firewall_unit

    - name: Unload the table
      ansible.builtin.systemd_service:
        name: canopsis-firewall
        enabled: false
        state: stopped
      when: firewall_unit.stat.exists

    - name: Delete the rules and the unit
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: [/etc/canopsis.nft, /etc/systemd/system/canopsis-firewall.service]
