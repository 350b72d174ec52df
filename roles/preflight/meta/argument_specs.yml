---
argument_specs:
  main:
    short_description: Refuses before anything changes
    description: Looks at every host and at the inventory, shows all failures at once, changes nothing.
    options:
      preflight_prefix: {type: path, description: The prefix of the site.}
      preflight_user: {type: str, description: The user of the site.}
      preflight_data_path: {type: path, description: Where MongoDB keeps its data.}
      preflight_disk_gb: {type: float, description: "Space for MongoDB in GB: free plus what the data path holds already."}
      preflight_disk_running_gb: {type: float, description: Space in GB that a database which is there has to have free.}
      preflight_memory_mb: {type: int, description: Memory the roles of a host need in MB; 0 computes it from the roles.}
      preflight_read_share: {type: float, description: Share of the data that is read regularly; a part of the working set.}
      preflight_ports: {type: dict, description: "Ports that must be free or ours, by the variable that sets each."}
      preflight_secrets_generated: {type: bool, description: Whether the role environment makes the secrets; then none is asked for.}
      preflight_systems: {type: list, elements: str, description: "Systems that do, as name and version; empty: any."}
      preflight_clock_seconds: {type: float, description: Seconds that the clock of a host may be off the controller's.}
      preflight_even_members: {type: bool, description: Whether two members of a cluster are meant; half of the members is not a majority.}
      preflight_report: {type: str, description: A file on the controller that gets all findings as JSON; empty writes none.}
