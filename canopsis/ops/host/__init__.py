"""The services of one host under supervisord."""
