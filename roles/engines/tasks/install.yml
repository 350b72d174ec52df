---
- name: Migrate the database
  ansible.builtin.command:
    argv: ["{{ engines_prefix }}/bin/canopsis", migrate, --json]
  register: engines_migrated
  changed_when: (engines_migrated.stdout | from_json).changed
  run_once: true

# The comparison is with the database, so it also protects a retention that came with a restore.
- name: Handle a shortened retention period
  when: engines_retention_cuts | length > 0
  run_once: true
  vars:
    engines_retention_cuts: "{{ (engines_migrated.stdout | default('{}', true) | from_json).retention_cuts | default([]) }}"
    engines_may_shorten_retention: "{{ canopsis_confirm_retention | default('') == engines_prefix }}"
  block:
    - name: Show what the shorter retention deletes
      ansible.builtin.debug:
        msg: |
          {% for cut in engines_retention_cuts %}
          {{ 'Confirmed' if engines_may_shorten_retention else 'NOT APPLIED' }}: {{ cut.text }}.
          {% endfor %}
          {% if not engines_may_shorten_retention %}
          Nothing was deleted. To keep the data, set the longer time in environment_retention.
          To delete it, deploy again with -e canopsis_confirm_retention={{ engines_prefix }}
          {% endif %}

    - name: Shorten the retention
      ansible.builtin.command:
        argv: ["{{ engines_prefix }}/bin/canopsis", migrate, --shorten-retention]
      changed_when: true
      when: engines_may_shorten_retention

# Old engines cannot read everything that new ones write, and would turn valid events into dead letters. While they are
# stopped, events wait in the queues.
- name: Stop the engines on all hosts if any uses an older database version
  ansible.builtin.command:
    argv: ["{{ engines_prefix }}/bin/service", amqp2engines, stop]
  changed_when: true
  when:
    - groups['engines'] | default([]) | length > 1 and not ansible_check_mode
    - (engines_migrated.stdout | from_json).older_engines | default([]) | length > 0
