"""How declared endpoints become routes, answers and errors."""
