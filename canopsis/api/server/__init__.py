"""The gunicorn customisations for the API: worker, connections, limits and logs."""
