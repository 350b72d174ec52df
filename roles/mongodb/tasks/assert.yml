---
- name: Validate the WiredTiger cache size
  ansible.builtin.assert:
    that: mongodb_cache_gb | float == 0 or mongodb_cache_gb | float >= 0.25
    quiet: true
    fail_msg: "mongodb_cache_gb is {{ mongodb_cache_gb }}, which is too small. Use 0 (computed) or at least 0.25."

- name: Require an archive when mongodb_source is archive
  ansible.builtin.assert:
    that: mongodb_source != 'archive' or mongodb_archive is match('(https?:/)?/.*[.]tgz$')
    quiet: true
    fail_msg: >-
      mongodb_source is archive and mongodb_archive does not name one: give the URL of MongoDB's own
      mongodb-linux-….tgz, or its path on the controller.
