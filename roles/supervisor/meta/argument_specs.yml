---
argument_specs:
  main: &all
    short_description: supervisord.conf
    description: Writes the configuration of supervisord and starts it. Its programs are written by their own roles.
    options:
      supervisor_prefix: {type: path, description: The site's installation folder.}
      supervisor_user: {type: str, description: The user that everything runs as.}
      supervisor_boot: {type: bool, description: Whether systemd starts the site at boot; not on a site of an ordinary user.}
      supervisor_open_files: {type: int, description: Open files that each program may have; the hard limit of the host bounds it.}
      supervisor_log_size: {type: str, description: Size at which supervisord's own log rotates.}
      supervisor_log_backups: {type: int, description: Rotated logs that are kept.}
  boot: *all
  remove: *all
