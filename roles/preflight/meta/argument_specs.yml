---
argument_specs:
  main:
    short_description: Checks the hosts before any change
    description: Looks at every host and at the inventory, shows all failures at once, changes nothing.
    options:
      preflight_prefix: {type: path, description: The site's installation folder.}
      preflight_user: {type: str, description: The user of the site.}
      preflight_data_path: {type: path, description: Where MongoDB keeps its data.}
      preflight_disk_gb: {type: float, description: "Space for MongoDB in GB: free plus what the data path holds already."}
      preflight_disk_running_gb: {type: float, description: "Free space in GB that an existing database needs."}
      preflight_memory_mb: {type: int, description: Memory the roles of a host need in MB; 0 computes it from the roles.}
      preflight_read_share: {type: float, description: Share of the data that is read regularly; a part of the working set.}
      preflight_ports: {type: dict, description: "Ports that must be free or used by this site, by variable name."}
      preflight_secrets_generated: {type: bool, description: "The role environment generates the secrets, so none is required."}
      preflight_systems: {type: list, elements: str, description: "Supported operating systems, as name and version; empty: any."}
      preflight_clock_seconds: {type: float, description: "Maximum clock difference from the controller, in seconds."}
      preflight_even_members: {type: bool, description: "Allow a cluster of two members, although it stops when either fails."}
      preflight_upgrading: {type: bool, description: "Set by upgrade.yml, which alone goes on with brokers of different releases."}
      preflight_report: {type: str, description: A file on the controller that gets all findings as JSON; empty writes none.}
