---
# Purpose    Takes the hosts from Debian 12 to 13, one after the other, while events flow. Each host reboots. See docs/upgrade.md.
#            Run it again after an interruption, or when a lost host is back: it finishes that host first.
# Usage      ansible-playbook -i INVENTORY playbooks/upgrade-system.yml -e canopsis_confirm_upgrade=PREFIX [--limit HOST]
# Variables  canopsis_confirm_upgrade  the prefix, typed: Debian has no way back
#            canopsis_bundle           where hosts get their packages from a bundle, one for Debian 13
# Refuses    a host of another system or another release of Canopsis, the controller itself, a bundle for Debian 12.
# Never      stops a host while a member on another is away, or changes the series of MongoDB or RabbitMQ.
- name: Preflight
  ansible.builtin.import_playbook: preflight.yml

- name: Plan
  hosts: canopsis
  any_errors_fatal: true
  vars: &either_python
    # The one that Ansible would find by itself goes away.
    ansible_python_interpreter: /usr/bin/python3
  tasks:
    - name: Plan the upgrade of Debian
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: plan

- name: Debian, host by host
  hosts: "{{ groups['canopsis'] | default([]) | canopsis_unfinished_first(hostvars | default({})) }}"
  serial: 1
  any_errors_fatal: true
  vars: *either_python
  tasks:
    - name: Upgrade Debian
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: system
      when: inventory_hostname in upgrade_system.hosts and not (ansible_check_mode or upgrade_plan_only | bool)
