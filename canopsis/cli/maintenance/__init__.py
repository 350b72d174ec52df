"""``canopsis maintenance``: its subcommands, argument parsing and output."""
