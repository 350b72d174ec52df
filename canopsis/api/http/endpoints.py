"""Endpoints as data: one declaration routes, checks, and documents a call."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from flask import Blueprint, Response, request

from canopsis.api.http import error_responses
from canopsis.api.http.arguments import parameters_of
from canopsis.api.http.call import Call, Endpoint, Handler
from canopsis.api.http.dispatch import view_of
from canopsis.api.http.etags import tagged
from canopsis.api.http.responses import page_of
from canopsis.core.entities.scope import Scope
from canopsis.errors import RequestError
from canopsis.store.mongo.operations import Document
from canopsis.store.mongo.query import Page, Query

PREFIX = "/api/v1"

Shown = Callable[[Call, Document], Document]
"""Makes the answer to a call of what is stored."""


def as_stored(_call: Call, stored: Document) -> Document:
    """Show a thing as it is stored."""
    return stored


@dataclass(frozen=True, slots=True)
class Thing:
    """What a resource has many of. ``segment`` is the name of its id in a path.

    ``get`` is the function of ``store`` that reads one by its id; ``weighed`` says that it is told who pays for it.
    ``entity`` is the field with the id of the entity that it is about: who may not see that finds nothing. ``personal``
    says that ``get`` is told who asks, for not everybody finds the same. Of one that is about several entities,
    ``lies_in`` tells whether a scope has them all.
    """

    noun: str
    segment: str
    get: Callable[..., Document | None]
    weighed: bool = False
    entity: str = ""
    personal: bool = False
    lies_in: Callable[[Scope, Document], bool] | None = None

    @property
    def segments(self) -> Mapping[str, str]:
        """The segment of a path, and what it is."""
        return {self.segment: f"Id of the {self.noun}."}

    @property
    def none(self) -> str:
        """What 404 means."""
        return f"There is no such {self.noun}."

    def look(self, call: Call) -> Document | None:
        """Return the one that a path names, None where who asks finds none. Raises StoreError."""
        told = [*([call.user] if self.personal else []), *([call.weigh] if self.weighed else [])]
        found = call.ask(self.get, call.path[self.segment], *told)
        return found if found is not None and self._is_reached(call, found) else None

    def _is_reached(self, call: Call, found: Document) -> bool:
        if self.lies_in is not None and call.scope is not None:
            return self.lies_in(call.scope, found)
        return not self.entity or call.reaches(found[self.entity])

    def find(self, call: Call) -> Document:
        """Return the one that a path names. Raises RequestError (404), StoreError."""
        found = self.look(call)
        if found is None:
            key = call.path[self.segment]
            raise RequestError(404, f"there is no {self.noun} {key}", {"field": self.segment, "value": key})
        return found


class Resource:
    """A blueprint that takes endpoints."""

    def __init__(
        self, name: str, service: str | None = None, prefix: str = PREFIX, *, plain_errors: bool = False
    ) -> None:
        self.blueprint = Blueprint(name, __name__, url_prefix=prefix)
        if plain_errors:
            self.blueprint.after_request(error_responses.plain)
        self._facts = {"service": service, "plain_errors": plain_errors}
        self.endpoints: list[Endpoint] = []
        self._prefix = prefix

    def get(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that reads; ``facts`` are fields of ``Endpoint``."""
        return self._declare("GET", path, summary, facts)

    def post(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that writes; ``facts`` are fields of ``Endpoint``."""
        return self._declare("POST", path, summary, facts)

    def listing(
        self,
        path: str,
        summary: str,
        function: Callable[..., Page],
        query: type[Query],
        shown: Shown = as_stored,
        **facts: Any,  # noqa: ANN401 - Endpoint's
    ) -> None:
        """Declare the list that ``function`` of ``store`` answers to a ``query``."""

        def listing(call: Call) -> Response:
            told = [call.user] if query.LIST.personal else []
            page = call.ask(function, call.query, *told)
            return page_of(page, [shown(call, each) for each in page.data])

        self.get(path, summary, query=query, **{"bounded": bool(query.LIST.entity)} | facts)(listing)

    def item(
        self,
        path: str,
        summary: str,
        thing: Thing,
        shown: Shown = as_stored,
        **facts: Any,  # noqa: ANN401 - Endpoint's
    ) -> None:
        """Declare the call that shows one ``thing``: ``shown`` makes of what is stored what is answered."""

        def show(call: Call) -> Response:
            return tagged(request, shown(call, thing.find(call)))

        answers = {304: "Not modified: `If-None-Match` matches.", 404: thing.none}
        told = {"segments": thing.segments, "answers": answers, "bounded": bool(thing.entity)}
        self.get(path, summary, **told | facts)(show)

    def put(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that makes or replaces; ``facts`` are fields of ``Endpoint``."""
        return self._declare("PUT", path, summary, facts)

    def patch(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that changes a part; ``facts`` are fields of ``Endpoint``."""
        return self._declare("PATCH", path, summary, facts)

    def delete(self, path: str, summary: str, **facts: Any) -> Callable[[Handler], Handler]:  # noqa: ANN401 - Endpoint's
        """Declare a call that deletes; ``facts`` are fields of ``Endpoint``."""
        return self._declare("DELETE", path, summary, facts)

    def _declare(self, method: str, path: str, summary: str, facts: dict[str, Any]) -> Callable[[Handler], Handler]:
        def declare(handler: Handler) -> Handler:
            endpoint = Endpoint(method, self._prefix + path, summary, handler, **self._facts | facts)
            parameters_of(endpoint.query)  # what is wrong with it shows at once, and not in a thread
            self.endpoints.append(endpoint)
            self.blueprint.add_url_rule(
                path,
                re.sub(r"\W+", "_", f"{method} {path}"),
                view_of(endpoint),
                methods=[method],
                strict_slashes=False,
                provide_automatic_options=False,
            )
            return handler

        return declare
