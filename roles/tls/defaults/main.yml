---
tls_prefix: "{{ canopsis_prefix | default('/opt/canopsis') }}"
# Kept next to secrets.yml. Anywhere else in the inventory folder, Ansible would parse these files as inventory.
tls_folder: "{{ inventory_dir | default(playbook_dir, true) }}/group_vars/canopsis/tls"
tls_names: []
tls_days: 397
tls_ca_days: 3650
tls_renewal_days: 30
tls_renew: false
tls_renew_before: 0
tls_ca_step: ""
tls_ca_file: ""
tls_certificate: ""
tls_key: ""
