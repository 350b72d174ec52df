---
argument_specs:
  main:
    short_description: Checks the hosts before any change
    description: Checks every host and the inventory, and reports all failures at once. Changes nothing.
    options:
      preflight_prefix: {type: path, description: The site's installation folder.}
      preflight_user: {type: str, description: The user of the site.}
      preflight_data_path: {type: path, description: Where MongoDB keeps its data.}
      preflight_disk_gb: {type: float, description: "Disk space that MongoDB needs in GB, counting free space and existing data."}
      preflight_disk_running_gb: {type: float, description: "Free space in GB that an existing database needs."}
      preflight_memory_mb: {type: int, description: Required memory in MB; 0 computes it from the roles.}
      preflight_read_share: {type: float, description: Fraction of the data that is read regularly and counts as working set.}
      preflight_ports: {type: dict, description: "Ports that must be free or used by this site, by variable name."}
      preflight_secrets_generated: {type: bool, description: "The role environment generates the secrets, so none is required."}
      preflight_systems: {type: list, elements: str, description: "Supported operating systems, as name and version; empty: any."}
      preflight_clock_seconds: {type: float, description: "Maximum clock difference from the controller, in seconds."}
      preflight_even_members: {type: bool, description: "Allow a cluster of two members, although it stops when either fails."}
      preflight_upgrading: {type: bool, description: "Set by upgrade.yml, the only playbook that accepts mixed broker releases."}
      preflight_report: {type: str, description: File on the controller to write all findings to as JSON; none if empty.}
