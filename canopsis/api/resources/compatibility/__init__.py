"""The web services for clients of other products and of Canopsis 2015."""
