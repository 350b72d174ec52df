"""Configuration objects check what their types cannot express."""

import pytest

from canopsis.core.maintenance.maintenance_window import MaintenanceWindow
from canopsis.core.notifications.notification_settings import NotificationSettings
from canopsis.core.notifications.recipients.mail_server import MailServer
from canopsis.core.on_call.contact import Contact
from canopsis.core.on_call.team import Team
from canopsis.core.reports.report_schedule import ReportSchedule
from canopsis.core.reports.report_settings import ReportSettings
from canopsis.core.rules.rule import parse
from canopsis.core.status_pages.status_page import StatusPage
from canopsis.errors import InvalidRule

ADDRESS = "ops@example.org"
SHOP = {"business_service": "shop", "name": "Shop"}
OAUTH = {"oauth_token_url": "https://example.org/token", "oauth_client_id": "id", "oauth_client_secret": "secret"}
VALID = {
    Contact: {"to": [ADDRESS]},
    MailServer: {"host": "smtp", "sender": ADDRESS, "user": ADDRESS} | OAUTH,
    MaintenanceWindow: {"business_services": ["shop"], "type": "pause"},
    NotificationSettings: {"console_url": "https://example.org/console", "fallback": ["rota:ops"]},
    ReportSchedule: {"to": [ADDRESS], "team": "net"},
    ReportSettings: {},
    StatusPage: {"title": "Status", "services": [SHOP]},
    Team: {"members": ["ann"]},
}


@pytest.mark.parametrize(
    ("kind", "change", "field"),
    [
        (Contact, {"timezone": "Paris"}, "timezone"),
        (MailServer, {"oauth_token_url": "http://example.org/token"}, "oauth_token_url"),
        (MailServer, {"oauth_client_id": ""}, "oauth_client_id"),
        (MailServer, {"oauth_client_secret": ""}, "oauth_client_secret"),
        (MailServer, {"user": ""}, "user"),
        (MailServer, {"password": "besides OAuth"}, "password"),
        (MaintenanceWindow, {"business_services": ["a b"]}, "business_services[0]"),
        (NotificationSettings, {"id": "second"}, "id"),
        (NotificationSettings, {"console_url": "example.org"}, "console_url"),
        (NotificationSettings, {"fallback": ["alarm:team"]}, "fallback[0]"),
        (NotificationSettings, {"fallback": [ADDRESS, "rota:"]}, "fallback[1]"),
        (ReportSchedule, {"to": ["ann"]}, "to[0]"),
        (ReportSchedule, {"site": "besides the team"}, "site"),
        (ReportSettings, {"id": "second"}, "id"),
        (ReportSettings, {"site_info": "a.b"}, "site_info"),
        (StatusPage, {"title": ""}, "title"),
        (StatusPage, {"services": [SHOP | {"business_service": "a b"}]}, "services[0].business_service"),
        (StatusPage, {"services": [SHOP | {"name": ""}]}, "services[0].name"),
        (Team, {"manager": "a b"}, "manager"),
    ],
)
def test_one_wrong_field_in_a_valid_object_is_rejected_by_name(kind, change, field):
    valid = {"id": "default"} | VALID[kind]
    parse(kind, valid)
    with pytest.raises(InvalidRule) as rejected:
        parse(kind, valid | change)
    assert rejected.value.field == field
