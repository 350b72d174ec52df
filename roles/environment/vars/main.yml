---
environment_options: >-
  {{ ['--prefix', environment_prefix] + (['--from', environment_from] if environment_from else [])
     + (['--servers', environment_servers] if environment_servers else []) }}
