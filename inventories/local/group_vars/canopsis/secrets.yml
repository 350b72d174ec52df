---
# The first deployment generates these secrets and later ones reuse them. Other inventories define them in a vault.
canopsis_secrets: >-
  {{ lookup('ansible.builtin.file', canopsis_prefix ~ '/etc/secrets.yml', errors='ignore') | default('{}', true) | from_yaml }}
# A placeholder for a dry run on a blank host. Any other run fails if the secrets are missing.
canopsis_unmade: "{{ 'madeByTheFirstDeployment' if ansible_check_mode }}"
mongodb_keyfile: "{{ canopsis_secrets.mongodb_keyfile | default(canopsis_unmade) }}"
mongodb_admin_password: "{{ canopsis_secrets.mongodb_admin_password | default(canopsis_unmade) }}"
mongodb_engines_password: "{{ canopsis_secrets.mongodb_engines_password | default(canopsis_unmade) }}"
mongodb_webserver_password: "{{ canopsis_secrets.mongodb_webserver_password | default(canopsis_unmade) }}"
rabbitmq_erlang_cookie: "{{ canopsis_secrets.rabbitmq_erlang_cookie | default(canopsis_unmade) }}"
rabbitmq_admin_password: "{{ canopsis_secrets.rabbitmq_admin_password | default(canopsis_unmade) }}"
rabbitmq_engines_password: "{{ canopsis_secrets.rabbitmq_engines_password | default(canopsis_unmade) }}"
rabbitmq_webserver_password: "{{ canopsis_secrets.rabbitmq_webserver_password | default(canopsis_unmade) }}"
rabbitmq_collectd_password: "{{ canopsis_secrets.rabbitmq_collectd_password | default(canopsis_unmade) }}"
webserver_session_secret: "{{ canopsis_secrets.webserver_session_secret | default(canopsis_unmade) }}"
webserver_admin_login_password: "{{ canopsis_secrets.webserver_admin_login_password | default(canopsis_unmade) }}"
webserver_admin_authkey: "{{ canopsis_secrets.webserver_admin_authkey | default(canopsis_unmade) }}"
