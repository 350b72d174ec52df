"""Plans a configuration as a new site would, without a server, so that ``config test`` has the checks of a plan."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Concatenate, cast

from flask import Flask

from canopsis.api.app import RESOURCES
from canopsis.api.auth import Identity
from canopsis.api.backend.interfaces import Backend, Broker, Database
from canopsis.api.config_as_code.planning import DesiredConfig, Planner
from canopsis.api.config_as_code.sections import Section, sections
from canopsis.api.http.body import Content
from canopsis.api.http.call import SITE_ZONE, Call, create_site
from canopsis.api.rules.crud import parse_storable_rule
from canopsis.api.services import SERVICES
from canopsis.api.settings import WebSettings
from canopsis.base.ids import new_id
from canopsis.core.config_as_code.items import Item
from canopsis.core.config_as_code.references import resolve_references
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule import document_of
from canopsis.core.schedules.site_zone import SiteZone
from canopsis.errors import InputError
from canopsis.notifiers.notifier import MASK
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.empty import EMPTY_STORE
from canopsis.store.mongo.operations import Document


class _EmptyDatabase:
    def ask[**P, T](self, function: Callable[Concatenate[Store, P], T], *args: P.args, **kwargs: P.kwargs) -> T:
        return function(EMPTY_STORE, *args, **kwargs)


def plan_on_new_site(items: Sequence[Item], now: float) -> Planner:
    """Plan items as the administrator of an empty site. References to secrets are masked, and never read."""
    backend = Backend(cast(Database, _EmptyDatabase()), cast(Broker, None), lambda: now, new_id)
    endpoints = [endpoint for resource in RESOURCES for endpoint in resource.endpoints]
    site = create_site(WebSettings(secret=new_id(), services=frozenset(SERVICES)), backend, endpoints)
    administrator = Identity("admin", ("admin",), "authkey")
    call = Call(
        site, endpoints[0], administrator, query=None, path={}, content=Content(), cache={SITE_ZONE: SiteZone()}
    )
    masked = [resolve_references(item, lambda *_reference: MASK).document for item in items]
    by_name = {name: _accepting_masks(section) for name, section in sections().items()}
    # Some checks look at the method of the request.
    with Flask(__name__).test_request_context(method="POST"):
        return Planner(call, DesiredConfig(items=masked), by_name=by_name)


def _accepting_masks(section: Section) -> Section:
    """Return a section that accepts any value which is masked, because that value is not known here."""
    crud, kind = section.crud, kinds().get(section.name)
    if kind is None or not kind.secrets:
        return section

    def parse(sent: Mapping[str, Any]) -> object:
        return _unless_masked(partial(crud.parse_fields, sent), sent) or parse_storable_rule(kind, sent)

    def allow(call: Call, sent: Any, stored: Document | None) -> None:  # noqa: ANN401 - of the section's kind
        _unless_masked(partial(crud.allow, call, sent, stored), document_of(sent))

    return replace(section, crud=replace(crud, parse=parse, allow=allow, restored=lambda sent, _stored: sent))


def _unless_masked[T](check: Callable[[], T], fields: Mapping[str, Any]) -> T | None:
    try:
        return check()
    except InputError as error:
        name = error.field.removeprefix("settings.")
        if MASK in str(fields.get(name) or fields.get("settings", {}).get(name)):
            return None
        raise
