---
firewall_admitted_networks: []
