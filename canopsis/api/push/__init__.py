"""Web Push: the devices on which users get their pages."""
