"""The engine that decides which notifications are due, and delivers them."""
