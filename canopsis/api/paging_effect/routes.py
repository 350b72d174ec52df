"""The route that runs another request up to its first write, and shows what that would do to paging."""

from typing import Annotated, Any, Literal
from urllib.parse import unquote

import msgspec
from flask import Response, current_app
from msgspec import Meta
from werkzeug.exceptions import HTTPException

from canopsis.api.http.body import MAX_BODY, body_of
from canopsis.api.http.call import Call
from canopsis.api.http.dispatch import preview_operation
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import one
from canopsis.api.paging_effect.effect import find_effect
from canopsis.core.paging_effect.result import PagingEffect
from canopsis.errors import InputError

resource = Resource("paging_effect", service="paging_effect")


class PreviewedRequest(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """A request to an operation that this document marks with `x-paging-effect`."""

    method: Literal["POST", "PUT", "PATCH", "DELETE"]
    path: Annotated[str, Meta(description="Such as /api/v1/rotas/dba.", max_length=2000)]
    body: Annotated[dict[str, Any] | None, Meta(description="Its body, if it has one.")] = None


@resource.post(
    "/paging-effect",
    "Show what another request would do to paging; nothing is written. It needs the rights of that request.",
    own=True,
    verb="read",
    bounded=True,
    audited=False,
    body=body_of(PreviewedRequest, limit=MAX_BODY),
    answer=PagingEffect,
    answers={404: "The item that the request names does not exist.", 409: "The request would fail with a conflict."},
)
def preview_request(call: Call) -> Response:
    sent: PreviewedRequest = call.body
    try:
        rule, segments = current_app.url_map.bind("").match(sent.path, sent.method, return_rule=True)
    except HTTPException:
        raise _explain_unknown_operation(sent) from None
    candidates = (known for known in call.site.endpoints if (known.method, known.path) == (sent.method, rule.rule))
    endpoint = next(candidates, None)
    if endpoint is None or not endpoint.affects_paging:
        raise _explain_unknown_operation(sent)
    path = {name: unquote(value) for name, value in segments.items()}
    draft = preview_operation(call, endpoint, path=path, body=sent.body)
    return one(find_effect(call, draft) or PagingEffect())


def _explain_unknown_operation(sent: PreviewedRequest) -> InputError:
    allowed = "an operation that the OpenAPI document marks with x-paging-effect, such as PUT /api/v1/rotas/dba"
    return InputError("path", f"{sent.method} {sent.path}", allowed)
