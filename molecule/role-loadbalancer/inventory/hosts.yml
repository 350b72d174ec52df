---
canopsis:
  vars:
    canopsis_site_name: site1
  children:
    loadbalancer:
      hosts: &hosts
        site1:
    webserver:
      hosts: *hosts
