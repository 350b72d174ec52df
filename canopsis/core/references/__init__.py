"""References between configuration items: their declaration on fields, and the resolution of names to ids."""
