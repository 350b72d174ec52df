"""Routes for reports on past alarms, scheduled report mails and incident timelines."""
