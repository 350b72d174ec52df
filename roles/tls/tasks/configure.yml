---
- name: Install the host certificate and the CA certificates
  canopsis_files:
    root: "{{ tls_prefix }}"
    directories:
      - {path: etc/ssl, mode: "0755"}
    files:
      - {path: etc/ssl/ca.pem, mode: "0644", content: "{{ (tls_ca_file or tls_folder ~ '/ca.pem') | canopsis_pem('certificates') }}"}
      - {path: etc/ssl/host.pem, mode: "0644", content: "{{ tls_shown }}"}
      - {path: etc/ssl/host.key, mode: "0600", secret_content: "{{ tls_secret }}"}
      - path: etc/ssl/distribution.config
        mode: "0644"
        content: "{{ lookup('ansible.builtin.template', 'distribution.config.j2') }}"
      - {path: etc/ssl/host-and-key.pem, mode: "0600", secret_content: "{{ tls_shown ~ tls_secret }}"}
  vars:
    tls_own: "{{ tls_folder }}/{{ inventory_hostname }}.pem"
    tls_shown: "{{ (tls_certificate if tls_ca_file else tls_own) | canopsis_pem('certificates') }}"
    tls_secret: "{{ (tls_key if tls_ca_file else tls_own) | canopsis_pem('key') }}"
