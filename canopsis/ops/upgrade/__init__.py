"""What an upgrade does on one host: it looks at the broker, and moves it to a series that cannot read its data."""
