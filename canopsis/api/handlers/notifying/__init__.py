"""What the routes of notification rules, receivers, contacts and rotas share."""
