---
# The tests deploy release 1.1.0 themselves.
scenario:
  test_sequence: [destroy, create, verify, destroy]
# The tests build on each other.
verifier:
  name: testinfra
  options:
    exitfirst: true
    # Shows what the posting met.
    r: P
