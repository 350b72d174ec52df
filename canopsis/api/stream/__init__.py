"""The live alarm stream: one thread reads changes, and one thread per client sends them."""
