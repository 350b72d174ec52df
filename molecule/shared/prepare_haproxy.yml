---
- name: Let HAProxy start in a container
  hosts: loadbalancer
  gather_facts: false
  vars:
    ansible_become_user: root
  tasks:
    - name: Create the folder for overrides
      ansible.builtin.file:
        path: /etc/systemd/system/haproxy.service.d
        state: directory
        mode: "0755"

    # Debian's unit mounts /dev/log into a chroot that the role does not use. These hosts cannot mount.
    - name: Remove the unit's bind mount
      ansible.builtin.copy:
        content: "[Service]\nBindReadOnlyPaths=\n"
        dest: /etc/systemd/system/haproxy.service.d/container.conf
        mode: "0644"
