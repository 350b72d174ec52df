---
canopsis:
  vars:
    test_release: trixie
    canopsis_servers: debian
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
