"""Debian's Nagios 4 with its CGIs: the passive host db1, and its service "Disk usage"."""

import json
import os
import re
import subprocess
import threading
import time
from base64 import b64encode
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.support.debian_tools import GROUP, USER, installed, running
from tests.support.manual_sections import SITE_URL, read_section
from tests.support.servers import HOST, eventually

ZONE = "Asia/Tokyo"

_MAIN = """
log_file={0}/nagios.log
cfg_file={0}/objects.cfg
object_cache_file={0}/objects.cache
status_file={0}/status.dat
status_update_interval=2
check_result_path={0}/results
lock_file={0}/nagios.lock
temp_file={0}/nagios.tmp
temp_path={0}
check_external_commands=1
command_file={0}/nagios.cmd
query_socket={0}/nagios.qh
state_retention_file={0}/retention.dat
nagios_user={1}
nagios_group={2}
date_format=iso8601
"""
_CGI = """
main_config_file={0}/nagios.cfg
physical_html_path={0}
use_authentication=1
authorized_for_all_services=canopsis
authorized_for_all_hosts=canopsis
authorized_for_all_service_commands=canopsis
authorized_for_all_host_commands=canopsis
"""
_OBJECTS = """
define command {
    command_name nothing
    command_line /bin/true
}
define contact {
    contact_name canopsis
    host_notification_commands nothing
    service_notification_commands nothing
}
define host {
    host_name db1
    active_checks_enabled 0
    max_check_attempts 1
}
define service {
    host_name db1
    service_description Disk usage
    check_command nothing
    active_checks_enabled 0
    max_check_attempts 1
}
"""


class Nagios:
    user, password = "canopsis", "nagios-secret"

    def __init__(self, folder):
        self.folder, self.url = folder, ""

    def cgi(self, name, query, body=b"", cookie=""):
        """Run a CGI as a web server would, and return the body of its response."""
        variables = {
            "NAGIOS_CGI_CONFIG": str(self.folder / "cgi.cfg"),
            "REMOTE_USER": self.user,
            "REQUEST_METHOD": "POST" if body else "GET",
            "QUERY_STRING": query,
            "CONTENT_TYPE": "application/x-www-form-urlencoded",
            "CONTENT_LENGTH": str(len(body)),
            "HTTP_COOKIE": cookie,
            "TZ": ZONE,
        }
        argv = installed(f"/usr/lib/cgi-bin/nagios4/{name}")
        output = subprocess.run(argv, input=body, env=os.environ | variables, capture_output=True, check=False).stdout
        return output.partition(b"\r\n\r\n")[2]

    def status(self, query):
        return json.loads(self.cgi("statusjson.cgi", f"formatoptions=enumerate&query={query}"))["data"]

    def service(self):
        return self.status("service&hostname=db1&servicedescription=Disk+usage")["service"]

    def command(self, text):
        (self.folder / "nagios.cmd").write_text(f"[{int(time.time())}] {text}\n")

    def result(self, state):
        self.command(f"PROCESS_SERVICE_CHECK_RESULT;db1;Disk usage;{state};State {state}")
        eventually(lambda: self.service()["plugin_output"] == f"State {state}")


def _configuration(folder, site_url, key):
    main = _MAIN.format(folder, USER, GROUP)
    if not site_url:
        return main, _OBJECTS
    page = read_section("connect/nagios.md", "Nagios and Naemon").replace(SITE_URL, site_url).replace("KEY", key)
    options, commands, contact = re.findall(r"```\n(.*?)```", page, re.DOTALL)
    monitored = _OBJECTS.replace("max_check_attempts 1", "max_check_attempts 1\ncontacts canopsis-acks")
    return main + options, commands + contact + monitored


@contextmanager
def real_nagios(folder, site_url="", key="", more_objects=""):
    """With ``site_url``, Nagios sends its results and acknowledgements there, as the manual describes."""
    nagios = Nagios(folder)
    login = f"Basic {b64encode(f'{nagios.user}:{nagios.password}'.encode()).decode()}"

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            path, _, query = self.path.partition("?")
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            is_known = self.headers.get("Authorization") == login and path in ("/cmd.cgi", "/statusjson.cgi")
            content = nagios.cgi(path[1:], query, body, self.headers.get("Cookie", "")) if is_known else b""
            self.send_response(200 if is_known else 401)
            self.end_headers()
            self.wfile.write(content)

        def do_POST(self):
            self.do_GET()

        def log_message(self, *_arguments):
            """Keep the requests out of a benchmark's output."""

    (folder / "results").mkdir()
    main, objects = _configuration(folder, site_url, key)
    (folder / "nagios.cfg").write_text(main)
    (folder / "cgi.cfg").write_text(_CGI.format(folder))
    (folder / "objects.cfg").write_text(objects + more_objects)
    with (
        running(installed("nagios4", folder / "nagios.cfg"), folder / "output.log"),
        ThreadingHTTPServer((HOST, 0), Handler) as server,
    ):
        eventually(lambda: (folder / "nagios.cmd").exists() and (folder / "status.dat").exists())
        threading.Thread(target=server.serve_forever, daemon=True).start()
        nagios.url = f"http://{HOST}:{server.server_port}"
        try:
            yield nagios
        finally:
            server.shutdown()
