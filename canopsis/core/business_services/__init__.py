"""Business services: their definition, the evaluation of their state, and their SLA."""
