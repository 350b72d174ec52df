---
- name: Prepare the container
  ansible.builtin.import_playbook: ../shared/prepare_haproxy.yml

- name: Role loadbalancer, with the user's certificate and no virtual address
  hosts: canopsis
  vars:
    canopsis_user: root
    loadbalancer_certificate: "{{ inventory_dir }}/host_vars/certificate.pem"
  pre_tasks:
    - name: Resolve the hosts' names
      ansible.builtin.import_role:
        name: canopsis.canopsis.preflight
        tasks_from: observe

    - name: Create the user's certificate
      ansible.builtin.command:
        cmd: >-
          openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=site1
          -keyout {{ loadbalancer_certificate | quote }} -out {{ loadbalancer_certificate | quote }}
        creates: "{{ loadbalancer_certificate }}"
      delegate_to: localhost
  roles:
    - canopsis.canopsis.loadbalancer
