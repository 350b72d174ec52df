"""The parts that all collections share: the client, writes, queries and migrations."""
