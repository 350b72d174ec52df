"""Routes for the clients of Alertmanager, Canopsis 4 and Canopsis 2015."""
