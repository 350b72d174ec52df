"""Routes for contacts, rotas and who is on call."""
