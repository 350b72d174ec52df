"""A reverse proxy that serves the site under a path prefix, like the nginx example in the manual."""

import http.client
import threading
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PATH = "/canopsis"
_OWN = {"connection", "transfer-encoding", "content-length", "date", "server"}


@contextmanager
def proxied(host, port, stream_port):
    """Yield the proxy's URL. Stream requests are forwarded to their own port."""

    class Handler(BaseHTTPRequestHandler):
        def pass_on(self):
            if not self.path.startswith(f"{PATH}/"):
                self.send_error(404)
                return
            path = self.path.removeprefix(PATH)
            asked = http.client.HTTPConnection(host, stream_port if path.startswith("/api/v1/stream") else port)
            body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
            asked.request(self.command, path, body, dict(self.headers))
            answer = asked.getresponse()
            self.send_response(answer.status)
            for name, value in answer.getheaders():
                if name.lower() not in _OWN:
                    self.send_header(name, PATH + value if name == "Location" and value[0] == "/" else value)
            self.end_headers()
            with closing(answer), closing(asked), suppress(ConnectionError):
                while part := answer.read1(1 << 16):
                    self.wfile.write(part)

        do_GET = do_POST = do_PUT = do_DELETE = pass_on  # noqa: N815 - as http.server calls them

        def log_message(self, *_what):
            pass

    server = ThreadingHTTPServer((host, 0), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield f"http://{host}:{server.server_port}{PATH}/"
    finally:
        server.shutdown()
