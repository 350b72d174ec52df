---
# What all scenarios share. A scenario's molecule.yml adds its sequence.
prerun: false
dependency:
  name: galaxy
  enabled: false
ansible:
  env:
    ANSIBLE_CONFIG: ${MOLECULE_PROJECT_DIRECTORY}/ansible.cfg
  executor:
    backend: ansible-playbook
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
  playbooks:
    create: ${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/create.yml
    destroy: ${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/destroy.yml
    converge: ${MOLECULE_PROJECT_DIRECTORY}/site.yml
    side_effect: ${MOLECULE_PROJECT_DIRECTORY}/molecule/shared/remember.yml
verifier:
  name: testinfra
  options:
    p: no:cacheprovider
    # One test may run a playbook ten times, which takes longer than the limit in pyproject.toml.
    timeout: "3600"
    # Molecule prints only complete lines, so print one for each test.
    verbose: true
    durations: "5"
    # testinfra logs every command in full, which buries the failure.
    log-level: WARNING
