---
namespace: canopsis
name: canopsis
version: 2.0.0
description: Deploys Canopsis, with its RabbitMQ and MongoDB, to one host or many
readme: README.md
authors: [Canopsis]
license: [Apache-2.0]
# A Galaxy server requires it. `canopsis-deploy collection --repository URL` fills it in.
repository: ""
tags: [monitoring]
build_ignore:
  # Secrets and keys that were generated in a checkout. The local sample is incomplete without its secrets.yml.
  - "*/group_vars/canopsis/secrets.yml"
  - "*/group_vars/canopsis/tls"
  - inventories/local
  # What only a checkout needs, or what working in one leaves behind.
  - .*
  - "*.egg-info"
  - "*.tar"
  - ansible.cfg
  - benchmarks
  - build
  - collections
  - dist
  - log
  - molecule
  - tests
