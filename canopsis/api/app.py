"""The application factory."""

from __future__ import annotations

import logging
import time
from collections.abc import Sequence
from http import HTTPStatus
from importlib import import_module

from flask import Flask, Response, request
from werkzeug.exceptions import NotFound

from canopsis.api import compression
from canopsis.api.access import login_logout, login_redirects
from canopsis.api.alarms import stream_endpoint
from canopsis.api.backend.broker import AmqpBroker
from canopsis.api.backend.database import MongoDatabase
from canopsis.api.backend.interfaces import Backend
from canopsis.api.http import cors
from canopsis.api.http.body import drain
from canopsis.api.http.call import EXTENSION, create_site, current_site
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.error_responses import install
from canopsis.api.masking import hide_keys
from canopsis.api.reference import html_page, index, openapi
from canopsis.api.services import MODULES, SERVICES
from canopsis.api.settings import WebSettings
from canopsis.api.status import health
from canopsis.api.stream.streams import Streams
from canopsis.ids import new_id
from canopsis.store.mongo.settings import StoreSettings
from canopsis.transport.settings import AmqpSettings


def resources_of_service(service: str) -> list[Resource]:
    """Return the API resources defined in the module of a web service."""
    module = import_module(MODULES[service])
    return [each for each in vars(module).values() if isinstance(each, Resource)]


RESOURCES = (
    index.root,
    index.resource,
    health.resource,
    login_logout.resource,
    login_redirects.resource,
    stream_endpoint.resource,
    *(resource for service in SERVICES for resource in resources_of_service(service)),
    openapi.resource,
    html_page.resource,
)

_LOG = logging.getLogger(__name__)

_HEADERS = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'; frame-ancestors 'none'",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}


def create_app(web: WebSettings, store: StoreSettings, amqp: AmqpSettings) -> Flask:
    """Return the Flask application of the REST API. It connects to MongoDB and RabbitMQ on first use."""
    return build_app(web, _backend(store, amqp))


def create_stream(web: WebSettings, store: StoreSettings, amqp: AmqpSettings) -> Flask:
    """Return a Flask application that serves only the live alarm stream and the health checks."""
    backend = _backend(store, amqp)
    return build_app(web, backend, (health.resource, stream_endpoint.resource), Streams(backend.database))


def _backend(store: StoreSettings, amqp: AmqpSettings) -> Backend:
    return Backend(MongoDatabase(store), AmqpBroker(amqp), time.time, new_id=new_id)


def build_app(
    web: WebSettings, backend: Backend, resources: Sequence[Resource] = RESOURCES, streams: Streams | None = None
) -> Flask:
    """Return a Flask application that serves ``resources``, using the database and broker of ``backend``."""
    app = Flask("canopsis.api", static_folder=None)
    # A metric can be named "/", so consecutive slashes in a path must be kept.
    app.url_map.merge_slashes = False
    install(app, is_restoring=_is_restoring)
    app.register_error_handler(NotFound, index.not_found_response)
    for resource in resources:
        app.register_blueprint(resource.blueprint)
    endpoints = [endpoint for resource in resources for endpoint in resource.endpoints]
    app.extensions[EXTENSION] = create_site(web, backend, endpoints, streams)
    cors.allow(app, web.allowed_origins, allow_same_host=streams is not None)
    app.after_request(_add_headers)
    app.after_request(compression.compress_json)
    app.after_request(_drain)
    if web.debug:
        app.after_request(_log)
    return app


def _is_restoring() -> bool:
    return current_site().restore.is_unfinished()


def _add_headers(response: Response) -> Response:
    given = {name.lower() for name, _ in response.headers}
    for name, value in _HEADERS.items():
        if name.lower() not in given:
            response.headers.add(name, value)
    return response


def _drain(response: Response) -> Response:
    if response.status_code >= HTTPStatus.BAD_REQUEST and request.method not in ("GET", "HEAD"):
        drain(request)
    return response


def _log(response: Response) -> Response:
    # The query string is not logged, because it may contain an API key.
    _LOG.info("%s %s %s from %s", request.method, hide_keys(request.path), response.status_code, request.remote_addr)
    return response
