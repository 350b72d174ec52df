---
argument_specs:
  main:
    short_description: Plans and records a secret rotation
    description: Reads the state of a rotation, plans its remaining steps, and records each step on every host.
    options:
      rotate_prefix: {type: path, description: The site's installation folder.}
      rotate_which:
        {type: str, description: "all, or some of database,broker,keyfile,cookie,api,certificates,authority; short: -e which=…."}
      rotate_until: {type: str, choices: [plan, trust, sign, retire], description: "The last step of this run; plan changes nothing."}
      rotate_previous: {type: dict, no_log: true, description: "The previous value of each secret, by name."}
      rotate_report: {type: str, description: "File on the controller to write the plan to as JSON; canopsis-deploy reads it."}
