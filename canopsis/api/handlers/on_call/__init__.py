"""Saving, calendar import and calendar export of on-call rotas and their overrides."""
