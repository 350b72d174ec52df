---
canopsis:
  vars:
    # Only Mnesia leaves a cluster split, which one test needs.
    canopsis_servers: debian
    canopsis_site_name: canopsis.example.org
  children:
    mongodb:
      hosts: &hosts
        site1:
        site2:
        site3:
    rabbitmq:
      hosts: *hosts
    engines:
      hosts: *hosts
    webserver:
      hosts: *hosts
    collectd:
      hosts: *hosts
