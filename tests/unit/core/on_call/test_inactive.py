"""Which rotas, teams and rules rely on a contact."""

from canopsis.core.on_call.inactive import find_dependents
from canopsis.core.rules.kinds import kinds
from canopsis.core.rules.rule import parse

NOW = 1_600_000_000.0
RULE = {"pattern": {"state": 2}, "to": ["room"]}
ENDED_OVERRIDE = {"contact": "ann", "start": "2020-01-01T00:00:00Z", "stop": "2020-01-02T00:00:00Z"}
SITE = {
    "contact": {"ann": {"to": ["ann@example.org"]}, "desk": {"to": ["contact:ann"]}},
    "rota": {"ops": {"members": ["ann"], "start": "2020-01-06T09:00:00Z"}, "past": {"overrides": [ENDED_OVERRIDE]}},
    "team": {"network": {"rota": "ops"}, "dba": {"members": ["bob"]}},
    "notification-rule": {
        "second-step": RULE | {"escalate": [{"after": "5m", "to": ["rota:ops/2"]}]},
        "by-team": RULE | {"to": ["alarm:team"]},
        "disabled": RULE | {"to": ["contact:ann"], "enabled": False},
        "chat": RULE,
    },
    "notification-settings": {"default": {"fallback": ["contact:desk"]}},
}


def test_dependents_of_a_contact_include_indirect_references():
    by_kind = {
        kind: {name: parse(kinds()[kind].struct, {"id": name} | fields) for name, fields in items.items()}
        for kind, items in SITE.items()
    }
    dependent_ids = [dependent.id for dependent in find_dependents("ann", by_kind, NOW)]
    assert dependent_ids == ["ops", "desk", "network", "second-step", "default", "by-team"]
