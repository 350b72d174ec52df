"""A push service on loopback with one subscribed device. It decrypts with http-ece, which shares no code with ours."""

import json
import os
import re
import ssl
from base64 import urlsafe_b64decode, urlsafe_b64encode

import http_ece
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from joserfc import jwt
from joserfc.jwk import ECKey

from tests.support.receiver import Receiver

MOZILLA_ANDROID_LIMIT = 4096 - 200
"""The characters of base64 that fit beside the fields that Mozilla adds."""


class PushService(Receiver):
    """Records every request, and responds with the queued statuses, then with 201."""

    def __init__(self, certificates):
        super().__init__()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificates / "server.pem", certificates / "server.key")
        self.encrypt(context)
        self.host = f"127.0.0.1:{self.port}"
        self._key, self._auth = ec.generate_private_key(ec.SECP256R1()), os.urandom(16)
        point = self._key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        keys = {"p256dh": _encode(point), "auth": _encode(self._auth)}
        self.subscription = {"name": "Pixel", "endpoint": f"https://{self.host}/send/secret-token", "keys": keys}

    def take(self, request):
        body = request.rfile.read(int(request.headers["Content-Length"]))
        if len(_encode(body)) > MOZILLA_ANDROID_LIMIT:
            request.send_error(413)
            return
        self.headers.append(dict(request.headers))
        self.bodies.append(json.loads(http_ece.decrypt(body, private_key=self._key, auth_secret=self._auth)))
        request.send_response(self.statuses.pop(0) if self.statuses else 201)
        request.send_header("Content-Length", "0")
        request.end_headers()

    def verify_token(self, public_key):
        """Return the claims of the last request, which must be signed with the key that the device subscribed with."""
        token, key = re.fullmatch(r"vapid t=([\w.-]+), k=([\w-]+)", self.headers[-1]["Authorization"]).groups()
        assert key == public_key
        point = urlsafe_b64decode(f"{key}=")
        jwk = {"kty": "EC", "crv": "P-256", "x": _encode(point[1:33]), "y": _encode(point[33:])}
        return jwt.decode(token, ECKey.import_key(jwk), ["ES256"]).claims


def _encode(data):
    return urlsafe_b64encode(data).decode().rstrip("=")
