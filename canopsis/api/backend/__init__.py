"""The web server's clients for RabbitMQ and MongoDB."""
