---
upgrade_prefix: "{{ canopsis_prefix | default('/opt/canopsis') }}"
upgrade_plan_only: false
upgrade_backup: true
upgrade_back: ""
upgrade_wait_seconds: 30
upgrade_reboot_seconds: 900
