"""One web service for each kind of rule."""
