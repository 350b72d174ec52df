---
environment_options: "{{ ['--prefix', environment_prefix] + (['--from', environment_from] if environment_from else []) }}"
