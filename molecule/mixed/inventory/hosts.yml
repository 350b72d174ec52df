---
# Databases of two Debian releases; a cluster of brokers of the older one; engines and web server on the newer one.
canopsis:
  vars:
    canopsis_servers: debian
    # Only this release of RabbitMQ can mirror queues.
    rabbitmq_ha_mode: classic
  children:
    mongodb:
      hosts:
        site1:
        site2:
        site4:
          test_release: trixie
    rabbitmq:
      hosts:
        site1:
        site2:
        site3:
    engines:
      hosts:
        site4:
    webserver:
      hosts:
        site4:
    collectd:
      hosts:
        site3:
        site4:
