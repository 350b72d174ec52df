"""The built-in engines. Each one is a stage of the event processing chain."""
