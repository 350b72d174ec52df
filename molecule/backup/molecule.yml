---
ansible:
  playbooks:
    create: ../shared/restore_site.yml
    converge: ../shared/await_site.yml
scenario:
  test_sequence: [destroy, create, converge, verify, destroy]
# The tests build on each other.
verifier:
  name: testinfra
  options:
    exitfirst: true
