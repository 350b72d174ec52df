"""Status pages, which show chosen business services to people outside the operations team."""
