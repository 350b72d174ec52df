---
argument_specs:
  main:
    short_description: A firewall for the cluster ports
    description: Admits only the site's hosts to the ports of MongoDB and Erlang.
    options:
      firewall_admitted_networks: {type: list, elements: str, description: "Further addresses or networks that may connect."}
