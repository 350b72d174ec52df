---
argument_specs:
  main:
    short_description: The plan and the record of a rotation of secrets
    description: Finds out how far a rotation has come, plans its steps, and records each on every host.
    options:
      rotate_prefix: {type: path, description: The site's installation folder.}
      rotate_which:
        {type: str, description: "all, or some of database,broker,keyfile,cookie,api,certificates,authority; short: -e which=…."}
      rotate_until: {type: str, choices: [plan, trust, sign, retire], description: "The last step of this run; plan changes nothing."}
      rotate_previous: {type: dict, no_log: true, description: "The value that each secret had before, by its name."}
      rotate_report: {type: str, description: "A file on the controller that gets the plan as JSON; canopsis-deploy reads it."}
