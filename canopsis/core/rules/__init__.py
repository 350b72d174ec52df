"""Rules: one module per kind, and the parts that all kinds share."""
