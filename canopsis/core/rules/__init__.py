"""The rules that users configure: one module for each kind of rule, and the code that all kinds share."""
