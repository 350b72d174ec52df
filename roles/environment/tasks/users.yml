---
# These are the only tasks of a deployment that require root.
- name: Set up the user and its prefix
  when: environment_manage_user | bool
  vars:
    ansible_become: true
    ansible_become_user: root
  block:
    - name: Install the missing system packages
      ansible.builtin.package:
        name: "{{ ansible_facts['canopsis_host']['missing_packages'] }}"
        update_cache: true
      when: ansible_facts['canopsis_host']['missing_packages'] | default([]) | length > 0 and not ansible_check_mode

    - name: Create the user that runs the site
      ansible.builtin.user:
        name: "{{ environment_user }}"
        home: "{{ environment_prefix }}"
        create_home: false
        shell: /bin/bash
        system: true
      register: environment_user_made
      # Local sites share the user, whose home must not move. expanduser leaves the name of an unknown user as it is.
      when: ansible_connection | default('ssh') != 'local' or (('~' ~ environment_user) | expanduser) is not abs

    # If a file system was mounted inside the prefix before the first run, root owns its parent folders.
    - name: Make the user own the prefix
      ansible.builtin.file:
        path: "{{ environment_prefix }}{{ item }}"
        state: directory
        owner: "{{ omit if ansible_check_mode and environment_user_made is changed else environment_user }}"
        mode: "0755"
      loop: ["", /var, /var/lib]

# Check mode does not create the user, so a dry run on a blank host has to inspect it as root.
- name: Inspect as root if the user does not exist yet
  ansible.builtin.set_fact:
    ansible_become_user: root
  when: ansible_check_mode and environment_user_made is changed
