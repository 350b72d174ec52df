---
# Purpose    Upgrades Canopsis and its servers, host by host, while events flow. It shows its plan first. See docs/upgrade.md.
#            Run it again after an interruption, or when a lost host is back: it goes on where the site is.
# Usage      ansible-playbook -i INVENTORY playbooks/upgrade.yml [-e upgrade_plan_only=true] [-e canopsis_confirm_upgrade=PREFIX]
# Variables  canopsis_confirm_upgrade  the prefix, typed: needed when the plan has steps that cannot be undone
#            upgrade_back              packages whose last update is taken back instead
#            those of the role upgrade, and of backup.yml
# Refuses    --limit, a member that is down, behind or in alarm, a hop that the server's makers do not allow, a downgrade.
# Never      stops a member while another is away, or deletes data.
- name: Preflight
  ansible.builtin.import_playbook: preflight.yml
  vars:
    preflight_upgrading: true

- name: Plan
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Say why a dry run has no plan
      ansible.builtin.debug:
        msg: A plan needs the new packages, and a dry run fetches nothing. Use -e upgrade_plan_only=true, which stops no server.
      run_once: true
      when: ansible_check_mode

    - name: Plan the upgrade
      ansible.builtin.import_role:
        name: upgrade
      when: not ansible_check_mode

- name: Back up
  ansible.builtin.import_playbook: backup.yml
  vars:
    backup_command: "{{ upgrade_release }}/wrappers/canopsis"
  when:
    - upgrade_goes | default(false) and upgrade_plan.backup
    - hostvars[inventory_hostname].ansible_connection | default('ssh') != 'local'

- name: Back up the local site
  hosts: engines
  any_errors_fatal: true
  tasks:
    - name: Take the backup where the site keeps its others
      ansible.builtin.command:
        argv: ["{{ upgrade_release }}/wrappers/canopsis", backup]
      changed_when: true
      when:
        - upgrade_goes | default(false) and upgrade_plan.backup
        - hostvars[inventory_hostname].ansible_connection | default('ssh') == 'local'

# A new series of RabbitMQ starts only when the flags of the old one are enabled.
- name: RabbitMQ's feature flags before
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Enable them
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: apply
      vars:
        upgrade_raised: rabbitmq
      when: upgrade_goes | default(false) and upgrade_plan.switch[inventory_hostname] | length > 0 and not upgrade_plan.move

- name: Switch
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Begin
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: switch
      when: upgrade_goes | default(false)

# Brokers in the middle of their move are no cluster to deploy to, and all that comes before it is done.
- name: Environment
  ansible.builtin.import_playbook: environment.yml
  when: upgrade_goes | default(false) and upgrade_plan.moving

- name: Restart what has changed, host by host
  ansible.builtin.import_playbook: site.yml
  when: upgrade_goes | default(false) and not upgrade_plan.moving

- name: MongoDB 7.0
  ansible.builtin.import_playbook: parts/mongodb-hop.yml
  vars:
    upgrade_hop: mongodb-7
  when: upgrade_goes | default(false) and not upgrade_plan.moving

- name: MongoDB's newest
  ansible.builtin.import_playbook: parts/mongodb-hop.yml
  vars:
    upgrade_hop: mongodb
  when: upgrade_goes | default(false) and not upgrade_plan.moving

- name: RabbitMQ's move
  ansible.builtin.import_playbook: parts/broker-move.yml
  when: upgrade_goes | default(false) and upgrade_plan.move

- name: RabbitMQ's feature flags after
  hosts: rabbitmq
  any_errors_fatal: true
  tasks:
    - name: Enable them
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: apply
      vars:
        upgrade_raised: rabbitmq
      when: upgrade_goes | default(false)

- name: Smoke
  hosts: webserver
  any_errors_fatal: true
  tasks:
    - name: Run the smoke test
      ansible.builtin.import_role:
        name: smoke
      when: upgrade_goes | default(false) and (upgrade_plan.move or upgrade_plan.hops | length > 0)

- name: Finish
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: End
      ansible.builtin.import_role:
        name: upgrade
        tasks_from: remove
      when: upgrade_goes | default(false)
