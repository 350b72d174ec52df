"""gunicorn as it serves the API: its worker, connections, limits and logs."""
