"""What is worked out from maintenance windows: their periods, calendar files, and availability."""
