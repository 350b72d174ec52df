"""The S3 client against a mock that has the restrictions of particular services."""

import base64
import hashlib
import io
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

import pytest

from canopsis.errors import SiteError
from canopsis.ops.backup.remote.s3 import S3
from canopsis.ops.config_files.backup_settings import S3Credentials
from tests.support.servers import HOST

SINGLE_REQUEST, MULTIPART = 1000, 9 << 20


class MockS3(ThreadingHTTPServer):
    """One bucket without bulk delete. ``checksums`` is ``optional``, ``required`` or ``rejected``."""

    def __init__(self):
        super().__init__((HOST, 0), Handler)
        self.url = f"http://{HOST}:{self.server_port}"
        self.checksums = "optional"
        self.denies_access = False
        self.objects = {}
        self.parts = {}
        self.request_headers = []


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self):
        path, query, body = self.read_request()
        checksum = self.headers["x-amz-checksum-sha256"]
        is_correct = checksum == base64.b64encode(hashlib.sha256(body).digest()).decode()
        if self.server.denies_access:
            self.respond(403, "<Error><Code>AccessDenied</Code></Error>")
        elif self.server.checksums == "required" and not is_correct:
            self.respond(400, "<Error><Code>InvalidRequest</Code></Error>")
        elif self.server.checksums == "rejected" and checksum:
            self.respond(400, "<Error><Code>InvalidArgument</Code></Error>")
        elif "partNumber" in query:
            self.server.parts[int(query["partNumber"][0])] = body
            self.respond(200, checksum=checksum)
        else:
            self.server.objects[path] = body
            self.respond(200, checksum=checksum)

    def do_POST(self):
        path, query, _ = self.read_request()
        if "uploads" in query:
            self.respond(200, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
        elif "uploadId" in query:
            self.server.objects[path] = b"".join(part for _, part in sorted(self.server.parts.items()))
            self.respond(200, "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>")
        else:
            self.respond(400, "<Error><Code>NotImplemented</Code></Error>")

    def do_DELETE(self):
        path, _, _ = self.read_request()
        self.server.objects.pop(path, None)
        self.respond(204)

    def read_request(self):
        self.server.request_headers.append(self.headers)
        url = urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        return url.path, parse_qs(url.query, keep_blank_values=True), body

    def respond(self, status, text="", checksum=None):
        self.send_response(status)
        self.send_header("ETag", '"1"')
        self.send_header("Content-Length", str(len(text)))
        if checksum:
            self.send_header("x-amz-checksum-sha256", checksum)
        self.end_headers()
        self.wfile.write(text.encode())


@pytest.fixture
def service():
    with MockS3() as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def client_of(service):
    credentials = S3Credentials(access_key_id="key-id", secret_access_key="key-secret", endpoint=service.url)
    return S3("s3://bucket/site", "bucket", "site", credentials)


@pytest.mark.parametrize("size", [SINGLE_REQUEST, MULTIPART])
@pytest.mark.parametrize("checksums", ["required", "rejected"])
def test_an_upload_succeeds_whether_the_service_requires_or_rejects_checksums(service, checksums, size):
    service.checksums = checksums
    data = os.urandom(size)
    client_of(service).put("archive", io.BytesIO(data))
    assert service.objects == {"/bucket/site/archive": data}


def test_a_denied_upload_is_not_sent_again(service):
    service.denies_access = True
    with pytest.raises(SiteError, match="AccessDenied"):
        client_of(service).put("archive", io.BytesIO(b"data"))
    assert len(service.request_headers) == 1


def test_an_archive_is_deleted_without_bulk_delete(service):
    service.objects["/bucket/site/archive"] = b"data"
    client_of(service).delete("archive")
    assert service.objects == {}


def test_aws_variables_change_neither_the_endpoint_nor_the_credentials(service, monkeypatch):
    for name in ("AWS_ENDPOINT", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"):
        monkeypatch.setenv(name, f"{service.url}/elsewhere")
    monkeypatch.setenv("AWS_SESSION_TOKEN", "of-another-account")

    client_of(service).put("archive", io.BytesIO(b"data"))

    assert list(service.objects) == ["/bucket/site/archive"]
    assert "x-amz-security-token" not in service.request_headers[0]
    assert os.environ["AWS_SESSION_TOKEN"] == "of-another-account"
