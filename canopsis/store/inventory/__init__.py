"""What people and imports write about entities: facts, comments, and imports under way."""
