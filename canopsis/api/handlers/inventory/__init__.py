"""The calls on entities: their facts, comments, imports and exports."""
