---
argument_specs:
  main:
    short_description: collectd watches the host
    description: Measures the host and sends the values to the broker, exchange amq.topic, key collectd.
    options:
      collectd_prefix: {type: path, description: The prefix of the site.}
      collectd_hostname: {type: str, description: "Name of the host in its values; the component of its entities."}
      collectd_interval: {type: int, description: Seconds between two values.}
      collectd_plugins: {type: list, elements: str, description: What is measured.}
      collectd_dropins: {type: list, elements: dict, description: "Files in etc/collectd.d: name and content each; others go."}
      collectd_types_db:
        type: list
        elements: dict
        description: "Own types.db files for collectd and the engines, read after the bundled types: name and content each."
        options:
          name: {type: str, required: true, description: "Name, of letters, digits, `_`, `.` and `-`."}
          content: {type: str, required: true, description: "Lines such as `my_type value:GAUGE:0:U`."}
      collectd_amqp: {type: dict, no_log: true, description: "Parts of canopsis_amqp_url, brokers that are not ours; empty: ours."}
      collectd_amqp_hosts: {type: list, elements: str, description: "Brokers as host:port; default: the URL, or the group rabbitmq."}
      collectd_amqp_port: {type: int, description: Port of the brokers.}
      collectd_amqp_vhost: {type: str, description: "The site's virtual host in RabbitMQ."}
      collectd_tls_ca: {type: str, description: "File with the trusted CAs on the host; empty: no TLS."}
      collectd_amqp_password:
        {type: str, required: true, no_log: true, description: "Password of collectd; that of the URL, or rabbitmq_collectd_password."}
