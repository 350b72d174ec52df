"""Debian's Icinga 2 with its API: the passive hosts db1 and sw1, and the service "Disk usage" on db1."""

import json
import ssl
import subprocess
import urllib.error
import urllib.request
from base64 import b64encode
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.support.debian_tools import GROUP, USER, installed, running
from tests.support.servers import HOST, eventually, free_port

NODE = "icinga1.example.org"
MAX_ATTEMPTS = 3

_CONFIGURATION = """
object ApiListener "api" {{ bind_host = "{host}"; bind_port = {port} }}
object ApiUser "{user}" {{ password = "{password}"; permissions = [ "*" ] }}
object ApiUser "reader" {{
  password = "{password}"
  permissions = [ "events/*", "objects/query/Host", "objects/query/Service",
                  "objects/query/Comment", "objects/query/Downtime", "objects/query/Dependency" ]
}}
object Endpoint NodeName {{ }}
object Zone NodeName {{ endpoints = [ NodeName ] }}
object CheckCommand "passive" {{ command = [ "/bin/true" ] }}
for (name in [ "db1", "sw1" ]) {{
  object Host name {{ check_command = "passive"; enable_active_checks = false; max_check_attempts = {attempts} }}
}}
object Service "Disk usage" {{
  host_name = "db1"
  check_command = "passive"
  enable_active_checks = false
  max_check_attempts = {attempts}
}}
object Dependency "uplink" {{ child_host_name = "db1"; parent_host_name = "sw1" }}
"""


def make_certificate(certificate: Path, key: Path, names: str):
    """Write a self-signed certificate. ``names`` is its subjectAltName."""
    argv = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", f"/CN={NODE}"]
    argv += ["-addext", f"subjectAltName={names}", "-out", certificate, "-keyout", key]
    subprocess.run(argv, check=True, capture_output=True)


class Icinga:
    """Its certificate is valid for ``NODE`` and for the address in ``url``, but not for ``localhost``."""

    user, password = "canopsis", "icinga-secret"

    def __init__(self, folder: Path, more_configuration=""):
        self._folder, self._server, port = folder, ExitStack(), free_port()
        self.url = f"https://{HOST}:{port}"
        certificates = folder / "data/certs"
        for name in ("data/certs", "log", "cache", "spool", "run", "zones"):
            (folder / name).mkdir(parents=True)
        self.ca_file = str(certificates / "ca.crt")
        make_certificate(certificates / f"{NODE}.crt", certificates / f"{NODE}.key", f"DNS:{NODE},IP:{HOST}")
        Path(self.ca_file).write_bytes((certificates / f"{NODE}.crt").read_bytes())
        text = _CONFIGURATION.format(
            host=HOST, port=port, user=self.user, password=self.password, attempts=MAX_ATTEMPTS
        )
        (folder / "icinga2.conf").write_text(text + more_configuration)

    def use_own_ca(self):
        """Restart with the certificates that ``icinga2 api setup`` creates. They are valid only for ``NODE``."""
        self.stop()
        node = self._folder / "data/certs" / NODE
        for arguments in (
            ["new-ca"],
            ["new-cert", "--cn", NODE, "--key", f"{node}.key", "--csr", f"{node}.csr"],
            ["sign-csr", "--csr", f"{node}.csr", "--cert", f"{node}.crt"],
        ):
            subprocess.run(icinga_command(self._folder, "pki", *arguments), check=True, capture_output=True)
        Path(self.ca_file).write_bytes((self._folder / "data/ca/ca.crt").read_bytes())
        self.start()

    def start(self):
        command = icinga_command(self._folder, "daemon", "-c", self._folder / "icinga2.conf")
        process = self._server.enter_context(running(command, self._folder / "icinga.log"))
        eventually(lambda: process.poll() is not None or self._responds())
        assert process.poll() is None, self.log()

    def log(self):
        return (self._folder / "icinga.log").read_text()

    def stop(self):
        self._server.close()

    def _responds(self):
        try:
            return bool(self.call("GET", "/v1/objects/hosts").get("results"))
        except OSError:
            return False

    def call(self, method, path, body=None):
        """Return the JSON of the response, whatever its status. ``path`` starts with ``/v1/``."""
        credentials = b64encode(f"{self.user}:{self.password}".encode()).decode()
        headers = {"Accept": "application/json", "Authorization": f"Basic {credentials}"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, headers, method=method)  # noqa: S310 - our own server
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.ca_file)
        context.check_hostname = False
        tls = urllib.request.HTTPSHandler(context=context)
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({}), tls).open(request, timeout=10)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return json.load(response)

    def act(self, action, host, service, **fields):
        """Run an action on a host or its service, and return its result."""
        target = {"type": "Service", "service": f"{host}!{service}"} if service else {"type": "Host", "host": host}
        response = self.call("POST", f"/v1/actions/{action}", target | fields)
        assert [result["code"] for result in response.get("results", ())] == [200], response
        return response["results"][0]

    def result(self, host, service, state, attempts=MAX_ATTEMPTS):
        """Submit a check result until it is hard. Without ``service``, any state but 0 is DOWN."""
        status = state if service else min(state, 1)
        for _ in range(attempts if state else 1):
            fields = {"exit_status": status, "plugin_output": f"State {state}\nDetails", "performance_data": ["a=1"]}
            self.act("process-check-result", host, service, **fields)


def icinga_command(folder: Path, *arguments):
    """Return an ``icinga2`` command that keeps its files in ``folder``."""
    folders = {"Data": "data", "Log": "log", "Cache": "cache", "Spool": "spool", "InitRun": "run", "Zones": "zones"}
    argv = ["icinga2", *arguments]
    for name, place in folders.items():
        (folder / place).mkdir(exist_ok=True)
        argv += ["-D", f"{name}Dir={folder / place}"]
    return installed(*argv, "-D", f"RunAsUser={USER}", "-D", f"RunAsGroup={GROUP}", "-D", f"NodeName={NODE}")


@contextmanager
def real_icinga(folder, more_configuration=""):
    icinga = Icinga(Path(folder), more_configuration)
    try:
        icinga.start()
        yield icinga
    finally:
        icinga.stop()
