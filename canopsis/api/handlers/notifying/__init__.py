"""Code shared by the routes for notification rules, receivers, contacts and on-call rotas."""
