"""Starts, stops and monitors this host's services through supervisord."""
