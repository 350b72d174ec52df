---
loadbalancer_virtual_ip: ""
loadbalancer_interface: ""
loadbalancer_router_id: 82
loadbalancer_certificate: ""
loadbalancer_amqp_port: 5671
loadbalancer_public_port: 0
loadbalancer_max_connections: 4000
