"""``canopsis maintenance``: its verbs, and how it reads and shows times and hosts."""
