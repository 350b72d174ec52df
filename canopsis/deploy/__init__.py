"""The controller: a site's folder, its secrets and its playbooks. Ansible runs as a subprocess."""
