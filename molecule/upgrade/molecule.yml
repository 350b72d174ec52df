---
# The tests deploy the first release themselves.
scenario:
  test_sequence: [destroy, create, verify, destroy]
# The tests build on each other.
verifier:
  name: testinfra
  options:
    exitfirst: true
    # Shows what the posting met.
    r: P
