---
# Purpose    Backs up the running site through the controller. One archive holds the database, the broker's definitions,
#            the configuration and packages of a host, and the inventory's folder with its secrets.
#            Run it again after an interruption, or when the host that took the backup is lost.
# Usage      ansible-playbook -i INVENTORY playbooks/backup.yml [-e backup_folder=DIR] [-e backup_passphrase_file=FILE]
# Variables  backup_folder            on the controller (~/canopsis-backups), or an sftp:// or s3:// address
#            backup_keep              how many archives of this site stay there (0: all)
#            backup_passphrase_file   on the controller; its first line encrypts the archive
#            backup_credentials_file  on the controller; the keys for that address
#            backup_command           on the hosts (PREFIX/bin/canopsis); a newer release's can back up an older site
# Refuses    a site in which no host with engines answers.
# Never      stops or migrates anything, or leaves the archive on the host.
- name: Stored variables
  ansible.builtin.import_playbook: parts/variables.yml

- name: Back up
  hosts: engines
  any_errors_fatal: true
  # A lost host ends the run only when it is the one that takes the backup.
  ignore_unreachable: true
  vars:
    backup_prefix: "{{ canopsis_prefix | default('/opt/canopsis') }}"
    backup_ranked: >-
      {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('backup_rank', 'defined')
         | sort(attribute='backup_rank') | map(attribute='inventory_hostname') | list }}
    # Fixed names, so a run deletes what an interrupted one left.
    backup_there: "{{ backup_prefix }}/var/backups/for-the-controller"
    backup_here: "{{ '~/.cache/canopsis' | expanduser }}/backup-{{ (ansible_inventory_sources | join | hash('sha256'))[:12] }}"
    backup_lost: >-
      {{ inventory_hostname }} stopped answering while it took the backup. Nothing was changed, and no archive was written.
      Run the same command again: any host that answers can take the backup.
  tasks:
    - name: Ask for the state of the host
      ansible.builtin.command:
        argv: ["{{ backup_prefix }}/bin/canopsis", status, --json]
      register: backup_status
      changed_when: false
      check_mode: false
      # Whatever the answer is, it only ranks the host.
      failed_when: backup_status.rc is not defined
      # Else even a lost host that is ignored would end the run.
      any_errors_fatal: false

    # First those whose own programs run, then those with a broker for the definitions.
    - name: Rank the host
      ansible.builtin.set_fact:
        backup_rank: >-
          {{ 2 * ((backup_status.stdout | from_json).programs | rejectattr('ok') | list | length)
             + ('rabbitmq' not in group_names) | int }}
      when: backup_status.stdout | default('') is match('{')

    - name: Refuse when no host answers
      ansible.builtin.assert:
        that: backup_ranked | length > 0
        quiet: true
        fail_msg: No host of the group engines answers `canopsis status`. See canopsis-deploy health.

    - name: Back up on the healthiest host
      when: inventory_hostname == backup_ranked | first and not ansible_check_mode
      block:
        - name: Make a private folder on the controller
          ansible.builtin.file:
            path: "{{ backup_here }}"
            state: directory
            mode: "0700"
          delegate_to: localhost
          vars: &controller
            ansible_become: false
            ansible_python_interpreter: "{{ ansible_playbook_python }}"

        - name: Take the backup
          ansible.builtin.command:
            argv:
              - "{{ backup_command | default(backup_prefix ~ '/bin/canopsis') }}"
              - backup
              - --to={{ backup_there }}
              - --keep=1
              - --plain
              - --json
          environment:
            CANOPSIS_PREFIX: "{{ backup_prefix }}"
          register: backup_taken
          changed_when: true
          # That of an interrupted run goes on to its end.
          until: "'is running on this host' not in backup_taken.stderr | default('')"
          retries: 1200
          delay: 3

        # As another user than the one who logs in, Ansible would hold the whole file in memory.
        - name: Fetch it
          ansible.builtin.fetch:
            src: "{{ (backup_taken.stdout | from_json).archive }}"
            dest: "{{ backup_here }}/archive"
            flat: true
          register: backup_fetched
          vars:
            ansible_become: "{{ ansible_user | default('root') != 'root' and ansible_connection | default('ssh') != 'local' }}"

        - name: Add the inventory's folder, and verify the archive
          ansible.builtin.command:
            argv: >-
              {{ [ansible_playbook_python, '-m', 'canopsis', 'backup', 'copy', backup_here ~ '/archive',
                  '--to', backup_to if '://' in backup_to else backup_to | expanduser | realpath,
                  '--keep', backup_keep | default(0) | string, '--controller', backup_inventory]
                 + (['--passphrase-file', backup_passphrase_file | expanduser | realpath] if backup_passphrase_file is defined else [])
                 + (['--credentials-file', backup_credentials_file | expanduser | realpath]
                    if backup_credentials_file is defined else []) }}
            # A checkout has the package here; an installed one is found anywhere.
            chdir: "{{ playbook_dir | dirname }}"
          register: backup_written
          changed_when: true
          delegate_to: localhost
          vars:
            <<: *controller
            backup_to: "{{ backup_folder | default('~/canopsis-backups') }}"
            backup_inventory: "{{ hostvars[inventory_hostname].inventory_dir }}"

        - name: Show the backup
          ansible.builtin.debug:
            msg: "{{ backup_written.stdout_lines }}"
      always:
        - name: Delete the controller's working copy
          ansible.builtin.file:
            path: "{{ backup_here }}"
            state: absent
          delegate_to: localhost
          vars: *controller

        - name: Say that the host is lost
          ansible.builtin.assert:
            that: backup_taken | default({}) is reachable and backup_fetched | default({}) is reachable
            quiet: true
            fail_msg: "{{ backup_lost }}"

    # On every host: an interrupted run may have chosen another.
    - name: Delete the host's working copy
      ansible.builtin.file:
        path: "{{ backup_there }}"
        state: absent
      any_errors_fatal: false
      when: backup_rank is defined and not ansible_check_mode
