"""Routes for suggestions, and for the replay of a rule."""
