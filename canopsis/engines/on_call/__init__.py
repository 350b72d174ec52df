"""Periodic work for rotas. It runs in the report engine's beat."""
