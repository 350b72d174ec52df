---
# Variables of every host. See docs/multiple-hosts.md. `canopsis-deploy secrets init` creates the secrets.

# Who Ansible logs in as by SSH: root, or a user who may become root with sudo. Everything of the site then runs as the
# user canopsis. Another port or key: ansible_port, ansible_ssh_private_key_file. A password for sudo: --ask-become-pass.
ansible_user: root
ansible_become: true
ansible_become_user: "{{ canopsis_user }}"
ansible_become_method: "{{ 'canopsis_runuser' if ansible_user == 'root' else 'ansible.builtin.sudo' }}"

canopsis_user: canopsis
canopsis_prefix: /opt/canopsis

# Worker processes on each host of the group engines: one for each core is a good start (docs/multiple-hosts.md).
# engines_instances: {worker: 4}
