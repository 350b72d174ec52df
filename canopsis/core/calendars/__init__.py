"""Reads and writes iCalendar files (RFC 5545), for maintenance windows and for rotas."""
