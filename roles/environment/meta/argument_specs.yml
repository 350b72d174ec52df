---
argument_specs:
  main:
    short_description: Packages, folders, secrets and shared configuration
    description: Lays the packages in the prefix and writes what every Canopsis program of the host reads.
    options:
      environment_prefix: {type: path, description: The prefix of the site.}
      environment_user: {type: str, description: The user that everything runs as; never root.}
      environment_manage_user: {type: bool, description: Make the user and the prefix as root; not where the site is deployed as that user.}
      environment_source: {type: path, description: "What packages are built from, on the controller: a checkout or the wheel."}
      environment_archive: {type: path, description: "Where the sources are packed on the controller, one for each place they stand in."}
      environment_bring: {type: bool, description: Copy the sources to the host; not needed where its user can read the checkout.}
      environment_build: {type: path, description: Where build-install.sh stands on the host.}
      environment_bundle: {type: path, description: A bundle on the controller that is copied to the host; for hosts without a network.}
      environment_from: {type: str, description: A bundle on the host to take the packages from; empty fetches them.}
      environment_own_packages:
        {type: str, description: "Folder of wheels on the controller that become etc/packages; empty: those of the host stay."}
      environment_packages: {type: list, elements: str, description: Packages of the host; the default follows from its groups.}
      environment_secrets_generate: {type: bool, description: Make missing secrets in etc/secrets.yml; for a site of one host.}
      environment_amqp: {type: dict, no_log: true, description: "Parts of canopsis_amqp_url, brokers that are not ours; empty: ours."}
      environment_amqp_hosts: {type: list, elements: str, description: "Brokers as host:port; default: the URL, or the group rabbitmq."}
      environment_amqp_vhost: {type: str, description: "The site's virtual host in RabbitMQ."}
      environment_storage:
        {type: dict, no_log: true, description: "Parts of canopsis_mongodb_url, a database that is not ours; empty: ours."}
      environment_storage_hosts:
        {type: list, elements: str, description: "Databases as host:port; default: the URL, or the group mongodb."}
      environment_storage_replica_set: {type: str, description: "Name of the replica set."}
      environment_storage_database: {type: str, description: "Name of the database."}
      environment_tls_ca: {type: str, description: "File with the trusted CAs on the host; empty: no TLS."}
      environment_retention: {type: dict, description: "How long documents are kept: keys of [retention] in storage.conf."}
      environment_types_db:
        {type: list, elements: dict, description: "Own types.db files in etc/types.db.d, as collectd_types_db has them; others go."}
      environment_web_urls:
        {type: list, elements: str, description: "Where the commands find the API: the own web server first; empty: no client.conf."}
      environment_web_authkey:
        {type: str, required: true, no_log: true, description: "Key of the commands; an operator's on brokers alone; empty: none."}
