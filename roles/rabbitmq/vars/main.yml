---
rabbitmq_is_blank_member: >-
  {{ rabbitmq_nodes | length > 1 and rabbitmq_data.files is defined and rabbitmq_data.files | length == 0
     and environment_releases['rabbitmq-server'] | default('0') | regex_search('^[0-9.]+') is version('4.2', '>=') }}
