---
- name: List the installed packages
  ansible.builtin.stat:
    path: "{{ item.value }}"
    get_checksum: false
  loop: "{{ {'haproxy': '/usr/sbin/haproxy', 'socat': '/usr/bin/socat', 'keepalived': '/usr/sbin/keepalived'} | dict2items }}"
  register: loadbalancer_programs
  when: item.key != 'keepalived' or loadbalancer_virtual_ip | length > 0

# An offline host that has the packages must not try to update its package lists.
- name: Install the missing packages
  ansible.builtin.package:
    name: "{{ loadbalancer_missing }}"
    update_cache: true
  vars:
    ansible_become_user: root
  when: loadbalancer_missing | length > 0 and not ansible_check_mode
