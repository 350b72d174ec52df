"""Finds the teams and rotas of a scope. A scope includes a team if it has all of its hosts, as ``team:dba`` does."""

from __future__ import annotations

from dataclasses import replace

from msgspec import structs

from canopsis.core.entities.scope import Scope, covers
from canopsis.core.entities.selection import selection_of
from canopsis.core.on_call import rota, team
from canopsis.store import rules
from canopsis.store.live_rules import parse_usable
from canopsis.store.mongo.client import Store
from canopsis.store.mongo.query import Page


def find_teams(db: Store, scope: Scope) -> list[team.Team]:
    """Return the teams in a scope that have a rota. Raises StoreError."""
    stored = rules.read_if_changed(db, [team.KIND.name], {})
    teams = parse_usable(team.KIND, stored.of_kind[team.KIND.name] if stored else ())
    return [team for team_id, team in teams if team.rota and covers(scope, _scope_of(team_id))]


def _scope_of(team_id: str) -> Scope:
    return Scope((frozenset([selection_of([("team", team_id)])]),))


def listing(db: Store, query: rules.RuleQuery) -> Page:
    """Return a page of the rotas in the query's scope. Raises InputError, StoreError."""
    if query.paging.within is None:
        return rules.listing(db, rota.KIND.name, query)
    rota_ids = [team.rota for team in find_teams(db, query.paging.within)]
    unscoped = structs.replace(query, paging=replace(query.paging, within=None))
    return rules.listing(db, rota.KIND.name, unscoped, rota_ids)
