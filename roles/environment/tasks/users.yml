---
# The only tasks of a site that need root.
- name: Set up the user and its prefix
  when: environment_manage_user | bool
  vars:
    ansible_become: true
    ansible_become_user: root
  block:
    - name: Set up the user that everything runs as
      ansible.builtin.user:
        name: "{{ environment_user }}"
        home: "{{ environment_prefix }}"
        create_home: false
        shell: /bin/bash
        system: true
      register: environment_user_made

    # A file system that was mounted inside the prefix before the first run left the folders above it root's.
    - name: Make the user own the prefix
      ansible.builtin.file:
        path: "{{ environment_prefix }}{{ item }}"
        state: directory
        owner: "{{ omit if ansible_check_mode and environment_user_made is changed else environment_user }}"
        mode: "0755"
      loop: ["", /var, /var/lib]

# In check mode the user is not made, and a dry run on a blank host has nobody else to look as.
- name: Inspect as root if the user does not exist yet
  ansible.builtin.set_fact:
    ansible_become_user: root
  when: ansible_check_mode and environment_user_made is changed
