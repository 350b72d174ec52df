---
argument_specs:
  main:
    short_description: Checks that an event becomes an alarm
    description: Posts an event through every web host, reads its alarm from every other, and closes it.
    options:
      smoke_urls: {type: list, elements: str, description: URLs of the web servers.}
      smoke_authkey: {type: str, required: true, no_log: true, description: Key for the API.}
      smoke_tls_ca: {type: str, description: "File with the trusted CAs on the host; empty: no TLS."}
      smoke_timeout: {type: float, description: Seconds that an event may take to become an alarm.}
