---
- name: Begin
  ansible.builtin.import_tasks: begin.yml

- name: Form the cluster
  ansible.builtin.import_tasks: cluster.yml

- name: Restart what runs and has changed
  ansible.builtin.import_tasks: restart.yml

- name: Settle
  ansible.builtin.import_tasks: settle.yml
