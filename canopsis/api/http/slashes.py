"""Names with ``/`` in a path. WSGI decodes a path before it is routed, which would make two names of ``ops%2Fann``."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Any, cast
from urllib.parse import unquote
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from flask import Blueprint, Flask, request
from flask.blueprints import BlueprintSetupState

_KEPT = "canopsis.encoded_path"


def allow(blueprint: Blueprint, *paths: str) -> None:
    """Let the names below ``paths`` of ``blueprint`` have a ``/``, written ``%2F``."""
    below = tuple(f"{blueprint.url_prefix}{path}/" for path in paths)

    def wrap(state: BlueprintSetupState) -> None:
        app = cast("Flask", state.app)
        app.wsgi_app = partial(_keep_encoded, app.wsgi_app, below)  # type: ignore[method-assign]

    blueprint.record_once(wrap)
    blueprint.url_value_preprocessor(_decode)


def _keep_encoded(
    app: WSGIApplication, below: tuple[str, ...], environ: WSGIEnvironment, start: StartResponse
) -> Iterable[bytes]:
    if environ["PATH_INFO"].startswith(below):
        written = environ["RAW_URI"].partition("?")[0]
        if "%2f" in written.lower():
            # A host or the folder of a proxy may stand before it.
            begin = min((written.index(path) for path in below if path in written), default=0)
            environ |= {"PATH_INFO": written[begin:], _KEPT: True}
    return app(environ, start)


def _decode(_endpoint: str | None, values: dict[str, Any] | None) -> None:
    if values and _KEPT in request.environ:
        values.update({name: unquote(value) for name, value in values.items()})
