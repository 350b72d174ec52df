"""MongoDB storage, with one module per collection. The shared client, query and write code is in ``mongo``."""
