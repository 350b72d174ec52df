---
canopsis:
  vars:
    test_copies_bundle: true
    test_subnet: 10.92.0.0/24
    test_defaults: [canopsis_tls, canopsis_firewall, canopsis_site_name]
  children:
    mongodb:
      hosts: &hosts
        site1: {test_ip: 10.92.0.11}
    rabbitmq:
      hosts: *hosts
    engines:
      hosts: *hosts
    webserver:
      hosts: *hosts
    collectd:
      hosts: *hosts
