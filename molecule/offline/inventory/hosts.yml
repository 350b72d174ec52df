---
canopsis:
  vars:
    test_copies_bundle: true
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
spare:
  hosts:
    mirror:
