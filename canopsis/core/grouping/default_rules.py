"""The grouping rules that a new site starts with. They are ordinary rules, which its users can change or delete."""

from canopsis.core.grouping.rule import GroupingRule

# Alertmanager groups alerts however far apart they begin. The high priority number lets a site's own rules go first.
_WITHIN, _PRIORITY = "365d", 1000

DEFAULT_RULES = (
    GroupingRule(
        id="source-groups",
        description="Keeps the groups of Alertmanager and Grafana.",
        by="field",
        pattern={"alert_group": {"$exists": True}},
        same=["connector", "connector_name", "alert_group"],
        within=_WITHIN,
        priority=_PRIORITY,
    ),
    GroupingRule(
        id="prometheus-alerts",
        description="Groups the alerts that come straight from Prometheus by name, cluster and environment.",
        by="field",
        pattern={"connector": "alertmanager", "alert_group": {"$exists": False}},
        same=["tags.alertname", "tags.cluster", "tags.env", "tags.environment"],
        within=_WITHIN,
        priority=_PRIORITY,
    ),
)
