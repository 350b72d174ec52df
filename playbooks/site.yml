---
# Purpose    Deploys the site to all its hosts. Run it again to repair, update or extend the site. It changes only what differs,
#            and restarts only the services that changed. Running services restart one host at a time.
# Usage      ansible-playbook -i INVENTORY site.yml [--limit HOST] [--check --diff]
# Variables  see docs/deployment.md for the variables of the roles. If the group mongodb or rabbitmq is empty, that tier is
#            skipped, and canopsis_mongodb_url or canopsis_amqp_url names the external cluster to use.
#            canopsis_confirm_retention  set it to the prefix to apply a shorter retention, which deletes older data
# Never      removes a member of a cluster, or deletes data without that confirmation.
- name: Run the preflight checks
  ansible.builtin.import_playbook: preflight.yml

# A new host must be admitted before it joins the clusters.
- name: Set up the firewall
  hosts: canopsis
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Add or remove the firewall
      ansible.builtin.include_role:
        name: canopsis.canopsis.firewall
        tasks_from: "{{ 'main' if canopsis_firewall | default(true) | bool else 'remove' }}"
        apply:
          tags: [firewall]
      when:
        - group_names | intersect(['mongodb', 'rabbitmq', 'webserver', 'loadbalancer']) | length > 0
        - canopsis_firewall is defined or groups | canopsis.canopsis.canopsis_has_firewall(hostvars[inventory_hostname])
      tags: [firewall]

- name: Set up the environment
  ansible.builtin.import_playbook: environment.yml

# Start both servers before waiting for either. RabbitMQ goes first because it takes longer to start.
- name: Configure and start RabbitMQ
  ansible.builtin.import_playbook: parts/rabbitmq-start.yml

- name: Configure and start MongoDB
  ansible.builtin.import_playbook: parts/mongodb-start.yml

- name: Restart MongoDB one host at a time
  ansible.builtin.import_playbook: parts/mongodb-restart.yml

- name: Set up the MongoDB replica set
  ansible.builtin.import_playbook: parts/mongodb-replica-set.yml

# Join before restarting: a cluster of three brokers tolerates one being down, but a cluster of two does not.
- name: Form the RabbitMQ cluster
  ansible.builtin.import_playbook: parts/rabbitmq-cluster.yml

- name: Restart RabbitMQ one host at a time
  ansible.builtin.import_playbook: parts/rabbitmq-restart.yml

- name: Set up the RabbitMQ users and policies
  ansible.builtin.import_playbook: parts/rabbitmq-users.yml

- name: Deploy the engines
  ansible.builtin.import_playbook: parts/engines.yml

- name: Deploy the web server
  ansible.builtin.import_playbook: parts/webserver.yml

- name: Deploy the load balancer
  hosts: canopsis
  gather_facts: false
  any_errors_fatal: true
  force_handlers: true
  tasks:
    - name: Set up HAProxy and keepalived
      ansible.builtin.include_role:
        name: canopsis.canopsis.loadbalancer
        apply:
          tags: [loadbalancer]
      when: inventory_hostname in groups | canopsis.canopsis.canopsis_load_balancers(hostvars)
      tags: [loadbalancer]

- name: Deploy collectd
  ansible.builtin.import_playbook: parts/collectd.yml

- name: Deploy the gateway
  ansible.builtin.import_playbook: parts/gateway.yml

- name: Enable the site at boot
  hosts: canopsis
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Start the site at boot
      ansible.builtin.import_role:
        name: canopsis.canopsis.supervisor
        tasks_from: boot
      tags: [supervisor]

- name: Test the common address
  hosts: canopsis
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Try the common address
      ansible.builtin.include_role:
        name: canopsis.canopsis.smoke
        tasks_from: assert
        apply:
          tags: [smoke, loadbalancer]
      when: canopsis_site_name | default('') | length > 0 and not ansible_check_mode
      tags: [smoke, loadbalancer]

- name: Test the site end to end
  hosts: webserver
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Run the smoke test
      ansible.builtin.import_role:
        name: canopsis.canopsis.smoke
      tags: [smoke]

    - name: Show how to log in
      ansible.builtin.debug:
        msg: >-
          The console is at {{ groups['webserver'] | canopsis.canopsis.canopsis_console_urls(hostvars) | join(' and ') }}.
          Log in as {{ webserver_admin_name | default('admin') }}, with webserver_admin_login_password from
          {{ canopsis_prefix | default('/opt/canopsis') ~ '/etc/secrets.yml' if environment_secrets_generate | default(false) | bool
             else inventory_dir | default('the inventory', true) ~ '/group_vars/canopsis/secrets.yml' }}.
          {{ 'Browsers and tools must trust the certificate authority in ' ~ site_ca_file ~ '.' if site_has_own_ca }}
      vars:
        site_has_own_ca: >-
          {{ canopsis_tls | default(true) | bool and not tls_ca_file | default('') and not loadbalancer_certificate | default('') }}
        site_ca_file: "{{ tls_folder | default(inventory_dir | default('the inventory', true) ~ '/group_vars/canopsis/tls') }}/ca.pem"
      run_once: true
