"""Routes for business services and their SLA."""
