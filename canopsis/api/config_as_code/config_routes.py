"""Routes to export, plan and apply the configuration. Each item needs the same permissions as its own routes."""

from typing import Annotated

from flask import Response
from msgspec import Meta, structs, to_builtins

from canopsis.api.config_as_code.exporting import ExportedKind, ExportQuery, export_config
from canopsis.api.config_as_code.planning import DesiredConfig, Planner
from canopsis.api.config_as_code.writing import write
from canopsis.api.http.body import MAX_BODY, body_of
from canopsis.api.http.call import Call
from canopsis.api.http.endpoints import Resource
from canopsis.api.http.responses import many, one
from canopsis.api.paging_effect.effect import find_effect, list_mistakes
from canopsis.core.config_as_code.plan import ConfigPlan
from canopsis.errors import InputError, RequestError

resource = Resource("config", service="config")

_SERVICE_DISABLED = {404: "The web service of a kind that you named is off."}
_APPLY_RESPONSES = {
    200: "The site has this configuration now.",
    207: "With `partial` or `skip_rejected`: some items are refused, the others are written.",
    409: "The plan is no longer the one in `expect`; nothing is written.",
}


class ApplyRequest(DesiredConfig, kw_only=True):
    """The desired configuration, and the conditions under which it is applied."""

    expect: Annotated[str, Meta(description="Write only if the plan has this fingerprint.", max_length=64)] = ""
    partial: Annotated[
        bool, Meta(description="Save the valid items even if others are rejected; pruning treats them as made by hand.")
    ] = False
    skip_rejected: Annotated[
        bool, Meta(description="Leave out the rejected items, and apply the others as if they were the only ones.")
    ] = False


@resource.get(
    "/config",
    "Export the configuration, with secrets masked.",
    query=ExportQuery,
    answer=ExportedKind,
    answers=_SERVICE_DISABLED,
    bounded=True,
)
def export(call: Call) -> Response:
    return many(export_config(call, secrets=False))


@resource.post(
    "/config/export-secrets",
    "Export the configuration with its secrets; the audit trail records it.",
    role="admin",
    subject="secrets",
    verb="read",
    shown_once=True,
    query=ExportQuery,
    answer=ExportedKind,
    answers=_SERVICE_DISABLED,
)
def export_secrets(call: Call) -> Response:
    roles = call.site.roles
    # The permission alone is not enough, because a custom role with *:read also has it.
    if call.identity is None or roles.rights(call.identity) != dict.fromkeys(roles.lowest):
        members = {"field": "role", "value": call.user, "allowed": "admin"}
        raise RequestError(403, "only an administrator may export secrets; export without them", members)
    exported = export_config(call, secrets=True)
    call.changes["after"] = {section.kind: section.count for section in exported}
    return many(exported)


@resource.post(
    "/config/plan",
    "Show what applying a configuration would change, also in paging; nothing is written.",
    verb="read",
    audited=False,
    bounded=True,
    body=body_of(DesiredConfig, limit=MAX_BODY),
    answer=ConfigPlan,
)
def plan(call: Call) -> Response:
    planner = Planner(call, call.body)
    draft = planner.build_draft()
    return one(structs.replace(planner.plan(), effect=find_effect(call, draft), warnings=list_mistakes(call, draft)))


@resource.post(
    "/config/apply",
    "Apply a configuration. If an item is refused, nothing is written.",
    verb="update",
    own=True,
    affects_paging=True,
    body=body_of(ApplyRequest, limit=MAX_BODY),
    answer=ConfigPlan,
    answers=_APPLY_RESPONSES,
)
def apply(call: Call) -> Response:
    wanted: ApplyRequest = call.body
    is_all_or_nothing = not (wanted.partial or wanted.skip_rejected)
    if wanted.prune and not is_all_or_nothing:
        others = "partial or skip_rejected"
        raise InputError.conflict("prune", wanted.prune, f"false when {others} is set", others)
    planner = Planner(call, wanted, strict=wanted.partial)
    plan = planner.plan()
    if is_all_or_nothing:
        _check_nothing_rejected(plan)
    if wanted.expect not in ("", plan.fingerprint):
        members = {"field": "expect", "value": wanted.expect, "allowed": "the fingerprint of the current plan"}
        raise RequestError(409, "the site or the items have changed since the plan: plan again", members)
    call.stop_if_preview(planner.build_draft)
    write(call, planner.steps, claim=not wanted.partial)
    done = structs.replace(plan, applied=True)
    call.changes["after"] = done.summary()
    return one(done, 207 if done.refused else 200)


def _check_nothing_rejected(import_plan: ConfigPlan) -> None:
    """Raise RequestError (400), listing the rejected items, if the plan has any."""
    if refused := import_plan.refused:
        first = refused[0]
        detail = f"nothing is written; refused items: {len(refused)}, first {first.kind} {first.id}: {first.reason}"
        raise RequestError(400, detail, {"field": "items", "refused": to_builtins(refused)})
