---
# Provides what the README takes for granted: a checkout, SSH access, a DNS name, and a way to the package indexes.
- name: Prepare the containers for HAProxy
  ansible.builtin.import_playbook: ../shared/prepare_haproxy.yml

- name: Connect the hosts to their surroundings
  hosts: all
  gather_facts: false
  vars:
    ansible_become: false
  tasks:
    - name: Trust the same CAs as this machine, whose proxy may need them
      ansible.builtin.copy:
        src: "{{ lookup('ansible.builtin.env', 'SSL_CERT_FILE', default='/etc/ssl/certs/ca-certificates.crt') }}"
        dest: /etc/ssl/certs/ca-certificates.crt
        mode: "0644"

    - name: Let pip trust them too
      ansible.builtin.copy:
        content: "[global]\ncert = /etc/ssl/certs/ca-certificates.crt\n"
        dest: /etc/pip.conf
        mode: "0644"

    - name: Resolve the site's name
      ansible.builtin.lineinfile:
        path: /etc/hosts
        line: 198.51.100.10 canopsis.example.org
        # The container engine mounts this file, so it cannot be replaced.
        unsafe_writes: true

- name: Set up the controller
  hosts: controller
  gather_facts: false
  vars:
    checkout_archive: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/checkout.tar"
    checkout: "{{ playbook_dir | dirname | dirname }}"
  tasks:
    - name: Give it the SSH key
      ansible.builtin.copy:
        src: "{{ ansible_ssh_private_key_file }}"
        dest: /root/.ssh/id_ed25519
        mode: "0600"

    - name: Record the hosts' keys
      ansible.builtin.command: ssh -o StrictHostKeyChecking=accept-new root@{{ item }} true
      changed_when: true
      loop: "{{ groups['canopsis'] + [hostvars['replacement'].test_ip] }}"

    - name: Pack the checkout
      ansible.builtin.command:  # noqa: command-instead-of-module
        argv: [tar, --create, --file, "{{ checkout_archive }}", --transform, "s,^,checkout/,S", --ignore-failed-read, --files-from, "-"]
        stdin: "{{ lookup('ansible.builtin.pipe', 'git -C ' ~ checkout | quote ~ ' ls-files --cached --others --exclude-standard') }}"
        chdir: "{{ checkout }}"
      changed_when: true
      delegate_to: localhost

    - name: Unpack the checkout
      ansible.builtin.unarchive:
        src: "{{ checkout_archive }}"
        dest: /root
