---
argument_specs:
  main: &all
    short_description: Plans an upgrade, and does the steps that no other role has
    description: Builds the newest packages beside those in use, looks at every server, shows the plan or refuses it.
    options:
      upgrade_prefix: {type: path, description: The site's installation folder.}
      upgrade_plan_only: {type: bool, description: "Fetch and build the packages, show the plan, and stop."}
      upgrade_backup: {type: bool, description: Back up before the first change.}
      upgrade_back: {type: str, description: "Packages whose last update is taken back instead, with commas between."}
      upgrade_wait_seconds: {type: float, description: Seconds that a server may take to become well before the run is refused.}
      upgrade_reboot_seconds: {type: int, description: Seconds that a host may take to reboot into the new Debian.}
  plan: *all
