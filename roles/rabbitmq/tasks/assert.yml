---
- name: Validate the Erlang cookie
  ansible.builtin.assert:
    that: rabbitmq_erlang_cookie is match('^[A-Za-z0-9]{20,255}$')
    quiet: true
    fail_msg: "rabbitmq_erlang_cookie is not valid. Use 20 to 255 letters and digits."

- name: Check that the node names are all long or all short
  ansible.builtin.assert:
    that: rabbitmq_nodes | select('search', '@.*[.]') | length in [0, rabbitmq_nodes | length]
    quiet: true
    fail_msg: >-
      {{ rabbitmq_nodes | join(', ') }}: names with dots and names without cannot reach each other. Make
      canopsis_address (or rabbitmq_nodename) of all hosts alike.

- name: Look for the data of a node
  ansible.builtin.find:
    paths: "{{ rabbitmq_prefix }}/var/lib/rabbitmq/mnesia"
    patterns: "*@*"
    excludes: "*-plugins-expand"
    file_type: directory
  register: rabbitmq_data

- name: Fail if a node with data would be renamed
  ansible.builtin.assert:
    that: rabbitmq_data.files | length == 0 or rabbitmq_nodename in (rabbitmq_data.files | map(attribute='path') | map('basename'))
    quiet: true
    fail_msg: >-
      The broker here is {{ rabbitmq_data.files | map(attribute='path') | map('basename') | join(', ') }} and would begin
      anew, without its messages, as {{ rabbitmq_nodename }}. Set rabbitmq_nodename of {{ inventory_hostname }} to its old name.
