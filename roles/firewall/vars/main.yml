---
firewall_sources: "{{ groups['canopsis'] | canopsis_ips(hostvars, inventory_hostname) + firewall_admitted_networks }}"
firewall_tools_port: "{{ rabbitmq_tools_port | default(35672) | int }}"
firewall_cluster_ports: >-
  {{ ([canopsis_mongodb_port | default(27017)] if 'mongodb' in group_names else [])
     + ([rabbitmq_epmd_port | default(4369), rabbitmq_dist_port | default(25672), firewall_tools_port ~ '-' ~ (firewall_tools_port + 10)]
        if 'rabbitmq' in group_names else []) }}
firewall_fingerprint: "{{ (firewall_sources + firewall_cluster_ports) | join(' ') | hash('sha256') }}"
