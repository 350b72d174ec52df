"""What all collections share: the client, writes, queries, migrations."""
