---
- name: Look for nftables
  ansible.builtin.stat:
    path: /usr/sbin/nft
    get_checksum: false
  register: firewall_nft
  vars:
    ansible_become_user: root

- name: Install the table
  vars:
    ansible_become_user: root
  when: firewall_nft.stat.exists or not ansible_check_mode
  block:
    - name: Install nftables
      ansible.builtin.package:
        name: nftables
        update_cache: true
      when: not firewall_nft.stat.exists

    - name: Write the rules
      ansible.builtin.template:
        src: canopsis.nft.j2
        dest: /etc/canopsis.nft
        mode: "0644"
        validate: /usr/sbin/nft --check --file %s
      notify: Load the firewall

    - name: Write the unit that loads them at boot
      ansible.builtin.template:
        src: canopsis-firewall.service.j2
        dest: /etc/systemd/system/canopsis-firewall.service
        mode: "0644"
      notify: Load the firewall

    # Another program may have flushed them, or an interrupted run may not have loaded them.
    - name: Check that these rules are loaded
      ansible.builtin.command: /usr/sbin/nft list ruleset inet
      register: firewall_loaded
      check_mode: false
      changed_when: firewall_fingerprint not in firewall_loaded.stdout
      notify: Load the firewall
