"""Shows what a change would do to paging, before it is saved."""
