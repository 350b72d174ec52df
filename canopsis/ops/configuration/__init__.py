"""The configuration files: their model, and how to read, check and explain them."""
