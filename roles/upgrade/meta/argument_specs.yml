---
argument_specs:
  main: &all
    short_description: Plans an upgrade and runs the upgrade-specific steps
    description: Builds the newest packages alongside the active ones, inspects every server, then validates and shows the plan.
    options:
      upgrade_prefix: {type: path, description: The site's installation folder.}
      upgrade_plan_only: {type: bool, description: "Fetch and build the packages, show the plan, and stop."}
      upgrade_backup: {type: bool, description: Back up before the first change.}
      upgrade_back: {type: str, description: "Comma-separated packages whose last update to roll back, instead of upgrading."}
      upgrade_wait_seconds: {type: float, description: Seconds to wait for a server to become healthy before the run fails.}
      upgrade_reboot_seconds: {type: int, description: Seconds that a host may take to reboot into the new Debian.}
  plan: *all
