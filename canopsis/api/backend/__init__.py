"""The broker and the database, as the web server uses them."""
