---
# Without root it is inside the prefix, where the user makes it itself.
- name: Set up the data's folder
  ansible.builtin.file:
    path: "{{ mongodb_data_path }}"
    state: directory
    owner: "{{ omit if mongodb_nobody or not mongodb_manage_data | bool else canopsis_user | default('canopsis') }}"
    mode: "0750"
  when: mongodb_manage_data | bool or not mongodb_data_path.startswith(mongodb_prefix ~ '/')
  vars:
    # In a dry run on a blank host.
    mongodb_nobody: "{{ ansible_check_mode and environment_user_made | default({}) is changed }}"
    ansible_become: "{{ mongodb_manage_data }}"
    ansible_become_user: root

- name: Write the configuration of MongoDB
  canopsis_files:
    root: "{{ mongodb_prefix }}"
    directories:
      - {path: var/lib/mongodb, mode: "0750"}
    files:
      - path: etc/mongodb.conf
        mode: "0644"
        content: "{{ lookup('ansible.builtin.template', 'mongodb.conf.j2') }}"
      - path: etc/mongodb.key
        mode: "0400"
        secret_content: "{{ mongodb_keyfile }}"
      - path: etc/supervisord.d/mongodb.conf
        mode: "0644"
        content: "{{ lookup('ansible.builtin.template', 'program.conf.j2') }}"
  register: mongodb_files
  vars:
    mongodb_fingerprint: >-
      {{ (lookup('ansible.builtin.template', 'mongodb.conf.j2') ~ environment_releases['mongodb'] | default('')
          ~ (tls_fingerprints | default({})).server | default('')) | hash('sha256') }}
