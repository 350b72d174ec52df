"""Deployment support on the Ansible controller: a site's folder, secrets and playbooks."""
