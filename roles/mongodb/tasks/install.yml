---
# The role environment installs the mongodb package from conda-forge. These tasks install or locate a mongod from another source.
- name: Unpack the official MongoDB archive
  ansible.builtin.unarchive:
    src: "{{ mongodb_archive }}"
    remote_src: "{{ mongodb_archive is match('https?://') }}"
    dest: "{{ mongodb_prefix }}/opt"
    creates: "{{ mongodb_binary }}"
  when:
    - mongodb_source == 'archive'
    - not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])

- name: Get the mongod version
  ansible.builtin.command:
    argv: ["{{ mongodb_binary }}", --version]
  register: mongodb_version
  changed_when: false
  check_mode: false
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])
