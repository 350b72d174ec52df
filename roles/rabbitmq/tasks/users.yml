---
- name: Set up the virtual host, its users and their rights
  canopsis_rabbitmq:
    url: "http://127.0.0.1:{{ rabbitmq_management_port }}"
    vhost: "{{ rabbitmq_vhost }}"
    admin_password: "{{ rabbitmq_admin_password }}"
    seed_password: "{{ ('seed' ~ rabbitmq_erlang_cookie) | hash('sha256') }}"
    control: "{{ rabbitmq_prefix }}/bin/rabbitmqctl"
    ha_mode: "{{ rabbitmq_ha_mode }}"
    nodes: "{{ rabbitmq_nodes | length }}"
    policies: "{{ rabbitmq_policies }}"
    users:
      - name: engines
        password: "{{ rabbitmq_engines_password }}"
        configure: ^(canopsis\.|Engine_).*
        write: ^(canopsis\.|Engine_|amq\.default).*
        read: ^(canopsis\.|Engine_|amq\.topic).*
      - name: webserver
        password: "{{ rabbitmq_webserver_password }}"
        # The doors of the chain alone, as DOORS in canopsis/transport/topology.py: never a queue behind the cleaner.
        write: ^(canopsis\.events|amq\.topic)$
      - name: collectd
        password: "{{ rabbitmq_collectd_password }}"
        write: ^amq\.topic$
  run_once: true
  when: not (ansible_check_mode and not ansible_facts['canopsis_host']['deployed'])
