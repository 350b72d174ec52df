"""What an engine process reports about itself."""
