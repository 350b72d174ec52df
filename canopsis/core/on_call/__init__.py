"""Computes on-call shifts from rotas, and imports and exports them as calendars."""
