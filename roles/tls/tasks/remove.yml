---
- name: Remove the host certificate
  canopsis_files:
    root: "{{ tls_prefix }}"
    prune: [etc/ssl/*]
