"""Generates the OpenAPI 3.1 document from the endpoint declarations."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from http import HTTPStatus
from typing import Any

import msgspec
from flask import Response

from canopsis import __version__
from canopsis.api import compression
from canopsis.api.auth import Provider
from canopsis.api.http import idempotency
from canopsis.api.http.body import ANY, FORM, JSON, TEXT, Body
from canopsis.api.http.call import Call, Endpoint, current_site
from canopsis.api.http.dispatch import RETRIES_HEADER
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.error_responses import MEDIA_TYPE
from canopsis.api.reference.schemas import REF, Schema, Schemas, envelope
from canopsis.api.server.protocol_errors import HEAD_LIMITS
from canopsis.core.parameters import Parameter

resource = Resource("openapi")

Document = Schema

OTHER_MEDIA_TYPES = "x-other-media-types"
"""Lists the media types of a request body that are accepted, but that client generators reject in ``content``."""

_BINARY: Document = {"application/octet-stream": {"schema": {"type": "string", "format": "binary"}}}


@resource.get(
    "/openapi.json",
    "Show this document.",
    answer=dict[str, Any],
    bare=True,
    answers=compression.NOT_MODIFIED,
)
def openapi(_call: Call) -> Response:
    return compression.send(
        compression.cached_file(current_site().files, "openapi", _encode_document, "application/json")
    )


def _encode_document() -> bytes:
    site = current_site()
    return msgspec.json.encode(document(site.endpoints, schemes_of(site.providers)))


def schemes_of(providers: Sequence[Provider]) -> Document:
    return {name: scheme for provider in providers for name, scheme in provider.schemes.items()}


def document(endpoints: Sequence[Endpoint], schemes: Mapping[str, object]) -> Document:
    """Return the OpenAPI document for ``endpoints``. Protected endpoints accept any of the security ``schemes``."""
    paths: dict[str, Document] = {}
    known = Schemas(endpoints)
    for endpoint in endpoints:
        paths.setdefault(endpoint.shown_path, {})[endpoint.method.lower()] = _operation(endpoint, known, schemes)
    return {
        "openapi": "3.1.0",
        "info": {"title": "Canopsis", "version": __version__, "license": {"name": "Apache-2.0"}},
        "paths": paths,
        "components": {"schemas": known.components, "securitySchemes": schemes},
    }


_KEY: Document = {
    "name": idempotency.HEADER,
    "in": "header",
    "description": "A retry with the same key within 24 hours gets the first response and has no further effect.",
    "schema": {"type": "string", "pattern": f"^{idempotency.KEY.pattern}$"},
}
_RETRIES: Document = {
    "name": RETRIES_HEADER,
    "in": "header",
    "description": "`true` if you send the request again after a 503. The web server then never spools it.",
    "schema": {"type": "boolean"},
}
_IF_MATCH: Document = {
    "name": "If-Match",
    "in": "header",
    "description": "The `ETag` that you read. If the item has changed since, nothing is written.",
    "schema": {"type": "string"},
}


def _operation(endpoint: Endpoint, known: Schemas, schemes: Iterable[str]) -> Document:
    operation: Document = {
        "operationId": _operation_id(endpoint),
        "summary": endpoint.summary,
        "tags": [_tag(endpoint)],
        "parameters": [
            *_segments(endpoint),
            *map(_parameter, endpoint.parameters),
            *([_KEY] if endpoint.is_keyed else []),
            *([_RETRIES] if endpoint.takes_events else []),
            *([_IF_MATCH] if HTTPStatus.PRECONDITION_FAILED in endpoint.answers else []),
        ],
        "responses": _responses(endpoint, known),
        "security": [{name: []} for name in schemes] if endpoint.role else [],
    }
    if endpoint.role:
        operation |= {"x-role": endpoint.role, "x-right": endpoint.right, "x-bounded": endpoint.bounded}
    if endpoint.affects_paging:
        operation["x-paging-effect"] = True
    if endpoint.body:
        has_options = any(not parameter.get("required") for parameter in operation["parameters"])
        operation["requestBody"] = _request_body(endpoint.body, known, has_options=has_options)
    return operation


def _operation_id(endpoint: Endpoint) -> str:
    """Return an id made of the method and the path, such as ``post_alarms_alarm_id_ack``."""
    path = endpoint.shown_path
    if path.count("/") == 1 and _tag(endpoint) not in path:
        # The tag keeps /metrics apart from /api/v1/metrics.
        path = f"{_tag(endpoint)}{path}"
    return "_".join(re.findall(r"[a-z0-9]+", f"{endpoint.method} {path.removeprefix('/api/v1/')}".lower()))


def _tag(endpoint: Endpoint) -> str:
    return endpoint.service or "site"


def _segments(endpoint: Endpoint) -> list[Document]:
    return [
        {
            "name": name,
            "in": "path",
            "required": True,
            "description": text,
            "schema": {"type": "string", "minLength": 1},
        }
        for name, text in endpoint.segments.items()
    ]


def _parameter(parameter: Parameter) -> Document:
    schema = dict(parameter.schema)
    if parameter.default is not None:
        schema["default"] = parameter.default
    described: Document = {
        "name": parameter.name,
        "in": "query",
        "description": f"{parameter.description} Allowed: {parameter.allowed}.",
        "schema": schema,
    }
    return described | ({"style": "form", "explode": False} if parameter.many else {})


def _request_body(body: Body, known: Schemas, *, has_options: bool) -> Document:
    content: Document = {}
    schema = body.schema if body.kind is None else known.of(body.kind)
    # A generated client cannot choose between a form and JSON that share a schema.
    unsupported = (ANY, TEXT, FORM) if JSON in body.types else (ANY, TEXT)
    other_types = [media for media in body.types if media in unsupported]
    if JSON in body.types and not body.optional and not has_options:
        # With a choice of media types and no optional argument, openapi-python-client 0.29 omits an import.
        other_types = [media for media in body.types if media != JSON]
    for media in body.types:
        if media not in other_types:
            content[media] = {"schema": schema} | ({"example": body.example} if body.example else {})
    described: Document = {"required": not body.optional, "content": content or _BINARY}
    if "description" in schema:
        described["description"] = schema["description"]
    return described | ({OTHER_MEDIA_TYPES: other_types} if other_types else {})


def _responses(endpoint: Endpoint, known: Schemas) -> Document:
    answers = dict(endpoint.answers)
    if not any(status < HTTPStatus.MULTIPLE_CHOICES or status == HTTPStatus.SEE_OTHER for status in answers):
        answers[200] = "Done."
    for status, text in _common(endpoint):
        answers.setdefault(status, text)
    return {str(status): _response(endpoint, status, text, known) for status, text in sorted(answers.items())}


def _common(endpoint: Endpoint) -> Iterator[tuple[int, str]]:
    """Yield the status code and description of each standard error that the endpoint can return."""
    yield 400, "The request is invalid; see `field`, `value` and `allowed`."
    yield 414, f"The URL is too long. Allowed: {HEAD_LIMITS}."
    yield 431, f"The header is too large. Allowed: {HEAD_LIMITS}."
    yield 500, "Internal error in Canopsis; see the web server's log."
    if endpoint.body:
        yield 408, "The body did not arrive in time."
        yield 413, f"The body is longer than {endpoint.body.limit} bytes, or has too many values."
        yield 415, "The content type is not supported."
    if endpoint.is_keyed:
        yield 409, "A request with this `Idempotency-Key` is still running."
        yield 422, "A different request already used this `Idempotency-Key`."
    if not endpoint.light:
        yield 503, "Too many requests at once, or a server does not answer; try again after `Retry-After` seconds."
    if endpoint.service:
        yield 404, "The web service is turned off."
    if endpoint.role:
        yield 401, "Credentials are missing or invalid."
        yield 429, "Too many wrong passwords by HTTP Basic; try again after `Retry-After` seconds."
        yield (
            403,
            (
                f"The caller needs the role {endpoint.role} or one with this right; or a write with a session cookie "
                "failed the CSRF check."
            ),
        )


def _response(endpoint: Endpoint, status: int, text: str, known: Schemas) -> Document:
    if HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
        return {"description": text}
    if status >= HTTPStatus.BAD_REQUEST:
        # Errors that the server raises before routing are always problem documents.
        plain_text = {"application/json": {"schema": {"type": "string"}}} if endpoint.plain_errors else {}
        custom_page = {endpoint.media: {"schema": {"type": "string"}}} if endpoint.own_errors else {}
        document: Document = {MEDIA_TYPE: {"schema": {"$ref": REF.format(name="Problem")}}}
        if endpoint.bad_request and status == HTTPStatus.BAD_REQUEST:
            document["application/json"] = {"schema": dict(endpoint.bad_request)}
        return {"description": text, "content": plain_text | custom_page | document}
    schema = known.of(endpoint.answer)
    shown = schema if endpoint.bare or endpoint.media else envelope(schema)
    content = {endpoint.media or "application/json": {"schema": shown}}
    # Client generators need one concrete media type.
    return {"description": text, "content": content | _BINARY if endpoint.media == ANY else content}
