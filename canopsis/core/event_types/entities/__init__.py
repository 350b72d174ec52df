"""Events about an entity itself, not its state: it changed, went silent, or has a downtime."""
