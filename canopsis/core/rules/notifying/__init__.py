"""The targets of notification rules: receivers, contacts and on-call rotas."""
