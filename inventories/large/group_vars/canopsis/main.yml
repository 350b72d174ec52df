---
# Variables of every host. See docs/deployment.md. `canopsis-deploy secrets init` creates the secrets.

# The SSH user for Ansible: root, or a user who can become root with sudo. The site itself runs as the user canopsis.
# For another port or key, set ansible_port or ansible_ssh_private_key_file. If sudo needs a password, pass --ask-become-pass.
ansible_user: root
ansible_pipelining: true
ansible_become: true
ansible_become_user: "{{ canopsis_user }}"
ansible_become_method: "{{ 'canopsis.canopsis.canopsis_runuser' if ansible_user == 'root' else 'ansible.builtin.sudo' }}"

canopsis_user: canopsis
canopsis_prefix: /opt/canopsis

# The site's one address: its name, and a free IP address that moves between the hosts (docs/production.md).
# canopsis_site_name: canopsis.example.org
# loadbalancer_virtual_ip: 198.51.100.10

# Worker processes on each host of the group engines: one for each core is a good start (docs/deployment.md).
# engines_instances: {worker: 4}
