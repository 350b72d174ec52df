---
# Who Ansible logs in as by SSH: root, or a user who may become root with sudo. Everything of the site then runs as the
# user canopsis. Another port or key: ansible_port, ansible_ssh_private_key_file. A password for sudo: --ask-become-pass.
ansible_user: root
ansible_become: true
ansible_become_user: "{{ canopsis_user }}"
ansible_become_method: "{{ 'canopsis_runuser' if ansible_user == 'root' else 'ansible.builtin.sudo' }}"

canopsis_user: canopsis
canopsis_prefix: /opt/canopsis
