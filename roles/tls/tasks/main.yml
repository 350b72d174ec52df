---
- name: Check whether this run turns TLS on or off
  ansible.builtin.import_tasks: observe.yml

- name: Prepare the certificates on the controller
  ansible.builtin.import_tasks: prepare.yml

- name: Install the certificates on the host
  ansible.builtin.import_tasks: install.yml
