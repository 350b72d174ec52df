---
ansible:
  playbooks:
    prepare: ../shared/prepare_haproxy.yml
scenario:
  test_sequence: [destroy, create, prepare, converge, verify, destroy]
# The tests build on each other.
verifier:
  name: testinfra
  options:
    exitfirst: true
    # Shows the slowest page of each failure.
    r: P
