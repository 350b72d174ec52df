"""After an import from Grafana OnCall, an alert pages the people whom its route paged."""

import pytest

from canopsis.formats.move_in import grafana_oncall
from canopsis.formats.move_in.configuration import convert
from tests.unit.formats.move_in.imported_site import NOW, ImportedSite

PEOPLE = ("ann", "bob")


def import_routes(*routes: dict, step_position: int = 0) -> ImportedSite:
    """Each person has a chain with their name. The default route pages Bob."""
    default = {"routing_regex": ".*", "escalation_chain_id": "bob", "is_the_last_route": True, "position": 0}
    data = {
        "users": [{"id": name, "username": name, "email": f"{name}@example.org", "teams": ["T"]} for name in PEOPLE],
        "teams": [{"id": "T", "name": "Shop"}],
        "schedules": [],
        "on_call_shifts": [],
        "escalation_chains": [{"id": name, "name": name, "team_id": "T"} for name in PEOPLE],
        "escalation_policies": [
            {
                "escalation_chain_id": name,
                "position": step_position,
                "type": "notify_persons",
                "persons_to_notify": [name],
            }
            for name in PEOPLE
        ],
        "integrations": [{"id": "I", "name": "Prod", "type": "alertmanager"}],
        "routes": [
            {"integration_id": "I", "position": position, "escalation_chain_id": "ann"} | route
            for position, route in enumerate((default, *routes))
        ],
    }
    return ImportedSite(convert(grafana_oncall.read(data, NOW), NOW, {}).format_text())


def template(expression: str) -> dict:
    return {"routing_type": "jinja2", "routing_regex": f"{{{{ {expression} }}}}"}


def regex(text: str) -> dict:
    return {"routing_type": "regex", "routing_regex": text}


def alarm(*labels: str, source: str = "prod") -> dict:
    return {"connector_name": source, "state": 2, "output": "Down", "alert_labels": list(labels)}


@pytest.mark.parametrize(
    "route",
    [
        template('payload.commonLabels.region == "us-east"'),
        template('payload["labels"]["region"] in ["us-east", "us-west"] and payload.labels.env != "lab"'),
        template('"us-" in payload.alerts[0].labels.region or payload.groupLabels.env == "prod"'),
        template('not payload.get("commonLabels", {}).get("region") == "eu-east"'),
        regex('"region": "us-.*"'),
        regex(r".*\"region\": ?\"us-east\".*"),
        regex("us-(east|west)"),
    ],
)
def test_a_route_takes_its_alerts_from_the_default_route(route):
    site = import_routes(route)
    assert site.page_alarm(alarm("region=us-east")) == {"ann"}
    assert site.page_alarm(alarm("region=eu-east")) == {"bob"}
    assert site.page_alarm(alarm("region=us-east", source="other")) == set()


def test_a_route_without_a_chain_pages_nobody():
    site = import_routes(regex("lab") | {"escalation_chain_id": None}, regex("db"))
    assert (site.page_alarm(alarm("env=lab", "job=db")), site.page_alarm(alarm("job=db"))) == (set(), {"ann"})


@pytest.mark.parametrize(
    "route",
    [
        template('payload.labels.region | lower == "us-east"'),
        template('payload.status == "firing"'),
        template("payload =="),
        {"routing_type": "jinja2", "routing_regex": "{% if payload.x %}true{% endif %}"},
        regex('"labels": {"region'),
        regex("us-(?!west)"),
        regex('"receiver": "east"'),
    ],
)
def test_a_route_that_cannot_be_converted_is_reported_and_the_default_route_pages(route):
    site = import_routes(route)
    assert "route 1 of Prod: It is left out" in site.warnings
    assert site.page_alarm(alarm("region=us-east")) == {"bob"}


def test_a_route_that_pages_nobody_does_not_mute_the_alerts_of_an_earlier_route_that_is_left_out():
    site = import_routes(regex("us-(?!west)"), regex("region") | {"escalation_chain_id": None})
    assert site.page_alarm(alarm("region=us-east")) == {"bob"}
    assert "route 2 of Prod: It paged nobody, and is left out" in site.warnings


def test_the_default_of_a_lookup_applies_to_an_alert_without_that_label():
    site = import_routes(template('payload.labels.get("severity", "critical") == "critical"'))
    assert (site.page_alarm(alarm("job=db")), site.page_alarm(alarm("severity=info"))) == ({"ann"}, {"bob"})


def test_a_step_that_the_api_does_not_list_is_reported():
    assert "Step 1 is left out" in import_routes(step_position=1).warnings
