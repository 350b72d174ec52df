"""The engine that evaluates business services and records their history."""
