"""Routes for the uses of an item, and for the references that lead nowhere."""

from typing import Annotated

import msgspec
from flask import Response
from msgspec import Meta

from canopsis.api.http.body import body_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import ItemLookup, Resource
from canopsis.api.http.responses import many
from canopsis.api.references.replacement import replace_everywhere
from canopsis.api.rules.references import list_visible_uses, may_read
from canopsis.core.paging_effect.preview import PAGING_KINDS
from canopsis.core.references.dangling import DanglingReference
from canopsis.core.references.fields import REPLACEABLE_KINDS, ROLE, refers_to
from canopsis.core.rules.kinds import kinds
from canopsis.store.references.uses import Use
from canopsis.store.rules import RuleStore

resource = Resource("references", service="references")


@resource.get(
    "/dangling-references",
    "List the stored names that lead nowhere, such as a team that hosts have and nobody has declared.",
    answer=DanglingReference,
    paged=True,
)
def list_dangling(call: Call) -> Response:
    dangling = call.site.readiness.dangling()
    readable = {kind for kind in {reference.kind for reference in dangling} if may_read(call, kind)}
    return many([reference for reference in dangling if reference.kind in readable])


def _declare(kind_name: str) -> None:
    kind = kinds()[kind_name]
    noun = kind.noun or kind.name
    item = ItemLookup(noun, "rule_id", RuleStore(kind_name).get)
    path = f"/{kind.path}/<{item.segment}>/references"
    replacement = Annotated[
        str, Meta(description="The item of the same kind that takes over.", min_length=1), refers_to(kind_name)
    ]
    body = msgspec.defstruct(
        f"{kind.struct.__name__}Replacement", [("replacement", replacement)], forbid_unknown_fields=True
    )
    body.__doc__ = f"What takes the place of a {noun}."
    # The rights are those of the kind's own routes.
    common = {"subject": kind.path.replace("-", "_"), "segments": item.segments, "answer": Use}

    def list_references(call: Call) -> Response:
        return many(list_visible_uses(call, kind_name, item.find(call)["id"]))

    def replace_references(call: Call) -> Response:
        return many(replace_everywhere(call, kind_name, item.find(call)["id"], call.body.replacement))

    reading = "admin" if kind_name == ROLE else "reader"
    resource.get(path, f"List what names a {noun}.", role=reading, paged=True, answers={404: item.none}, **common)(
        list_references
    )
    answers = {200: "The items that were changed.", 404: item.none, 409: "An item has just changed: retry."}
    summary = f"Replace a {noun} with another one wherever it is named."
    writing = common | {"role": "admin", "affects_paging": kind_name in PAGING_KINDS}
    resource.put(path, summary, body=body_of(body), answers=answers, **writing)(replace_references)


for _kind in REPLACEABLE_KINDS:
    _declare(_kind)
