---
# Purpose    Replaces passwords, keys and certificates while the site runs. See docs/secrets.md.
# Usage      canopsis-deploy rotate-secrets -e which=all      makes the new values in secrets.yml, and runs this
#            ansible-playbook -i INVENTORY playbooks/rotate-secrets.yml      with new values and rotate_previous of your own
#            Run it again after an interruption, or when a lost host is back: it goes on with the same values.
# Variables  which            all, or some of database,broker,keyfile,cookie,api,certificates,authority
#            rotate_until     trust stops while old and new values both work, so that API clients can change over
#            rotate_previous  the value that each secret had before, by its name
# Refuses    --limit, tags, a host that does not answer, and other values than those that a rotation began with.
# Never      stops two members of a cluster at once, or deletes data.
- name: Plan
  ansible.builtin.import_playbook: parts/rotation-plan.yml

- name: Servers take the new values too
  ansible.builtin.import_playbook: parts/rotation-step.yml
  vars:
    rotate_step: trust
  when: "'trust' in rotate_steps | default([])"

- name: Everybody shows the new values
  ansible.builtin.import_playbook: parts/rotation-step.yml
  vars:
    rotate_step: sign
  when: "'sign' in rotate_steps | default([])"

- name: The old values are refused
  ansible.builtin.import_playbook: parts/rotation-step.yml
  vars:
    rotate_step: retire
  when: "'retire' in rotate_steps | default([])"

- name: Finish
  hosts: canopsis
  any_errors_fatal: true
  tasks:
    - name: Check that no host has dropped out
      ansible.builtin.import_role:
        name: preflight
        tasks_from: health

    - name: End the rotation
      when: rotate_steps | length > 0 and rotate_steps == rotate_plan.steps
      block:
        - name: Retire the previous values
          ansible.builtin.set_fact:
            rotate_state: "{{ rotate_state | canopsis_rotation_advanced([], '', 0) }}"
          run_once: true

        - name: Record the end
          ansible.builtin.import_role:
            name: rotate
            tasks_from: configure

    - name: Report what is left
      ansible.builtin.import_role:
        name: rotate
        tasks_from: apply
