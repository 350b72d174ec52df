"""Commands that run and inspect a Canopsis installation."""
