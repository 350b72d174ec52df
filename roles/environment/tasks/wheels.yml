---
# The variable is a folder, not a list: an empty folder removes all custom packages, while an unset variable leaves the
# host's packages unchanged.
- name: Copy the wheels
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: "{{ environment_prefix }}/etc/packages/"
    mode: "0644"
  loop: "{{ query('ansible.builtin.fileglob', environment_own_packages | expanduser ~ '/*') }}"

- name: List the wheels on the host
  ansible.builtin.find:
    paths: "{{ environment_prefix }}/etc/packages"
  register: environment_own_there

- name: Remove the wheels that are not on the controller
  ansible.builtin.file:
    path: "{{ environment_prefix }}/etc/packages/{{ item }}"
    state: absent
  loop: >-
    {{ environment_own_there.files | map(attribute='path') | map('basename')
       | difference(query('ansible.builtin.fileglob', environment_own_packages | expanduser ~ '/*') | map('basename')) }}
