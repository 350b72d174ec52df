"""Routes to manage status pages, and the pages themselves."""
