"""RabbitMQ access through kombu: connections, topology, a confirming publisher and a batch consumer."""
