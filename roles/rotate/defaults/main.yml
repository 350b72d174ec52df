---
rotate_prefix: "{{ canopsis_prefix | default('/opt/canopsis') }}"
rotate_which: "{{ which | default('') }}"
rotate_until: retire
rotate_previous: {}
rotate_report: ""
