"""The REST API, a Flask application run by gunicorn. Importing this package imports none of its modules."""
