"""What notification rules send to: receivers, contacts and rotas."""
