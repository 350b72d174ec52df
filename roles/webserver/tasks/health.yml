---
- name: Check that the web server and the stream server respond
  ansible.builtin.uri:
    url: >-
      {{ webserver_tls_ca | ternary('https', 'http') }}://{{ '127.0.0.1' if webserver_listen == '0.0.0.0' else webserver_listen
      }}:{{ item }}/api/v1/healthz
    ca_path: "{{ webserver_tls_ca or omit }}"
    use_proxy: false
  loop: ["{{ webserver_port }}", "{{ webserver_stream_port }}"]
