"""How messages enter and leave an engine process."""
