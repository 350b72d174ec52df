---
- name: Check whether systemd runs here
  ansible.builtin.stat:
    path: /run/systemd/system
  register: supervisor_systemd

- name: Report why the site will not start at boot
  ansible.builtin.debug:
    msg: >-
      Nothing starts the site at boot:
      {{ 'this host has no systemd.' if supervisor_boot | bool else 'supervisor_boot is off.' }}
      {{ supervisor_prefix }}/bin/hypcontrol start does it.
  when: not (supervisor_boot | bool and supervisor_systemd.stat.exists)

- name: Make systemd start the site at boot and stop it at shutdown
  when: supervisor_boot | bool and supervisor_systemd.stat.exists
  vars:
    ansible_become: true
    ansible_become_user: root
  block:
    - name: Write the systemd unit
      ansible.builtin.template:
        src: canopsis.service.j2
        dest: /etc/systemd/system/canopsis.service
        mode: "0644"
      register: supervisor_unit

    - name: Enable the unit
      ansible.builtin.systemd_service:
        name: canopsis
        daemon_reload: "{{ supervisor_unit is changed }}"
        enabled: true
        state: started
      when: not (ansible_check_mode and supervisor_unit is changed)
