---
ansible:
  playbooks:
    converge: ${MOLECULE_SCENARIO_DIRECTORY}/converge.yml
scenario:
  test_sequence: [destroy, create, converge, idempotence, verify, destroy]
