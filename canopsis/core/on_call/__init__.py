"""Who is on call: the shifts of rotas, and their calendars."""
