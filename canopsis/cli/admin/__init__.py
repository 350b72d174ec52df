"""Commands that run and inspect the site."""
