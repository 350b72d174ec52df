---
argument_specs:
  main: &all
    short_description: Configures and starts supervisord
    description: Writes the configuration of supervisord and starts it. The other roles write their own program files.
    options:
      supervisor_prefix: {type: path, description: The site's installation folder.}
      supervisor_user: {type: str, description: The user that runs all services.}
      supervisor_boot: {type: bool, description: Start the site at boot with systemd; off for a site that an ordinary user deploys.}
      supervisor_open_files: {type: int, description: Open file limit of each program; capped by the host's hard limit.}
      supervisor_log_size: {type: str, description: Size at which supervisord's own log rotates.}
      supervisor_log_backups: {type: int, description: Number of rotated logs to keep.}
  boot: *all
  remove: *all
