---
canopsis:
  vars:
    test_copies_bundle: true
    test_release: el9
  children:
    mongodb:
      hosts: &hosts
        site1:
    rabbitmq:
      hosts: *hosts
    engines:
      hosts: *hosts
    webserver:
      hosts: *hosts
    collectd:
      hosts: *hosts
