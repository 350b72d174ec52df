"""What the alarm of a business service reports, and who may see it."""

from canopsis.core.alarms.alarm import ServiceCause
from canopsis.core.alarms.service_report import REPORT_FIELD, SERVICE_SOURCE
from canopsis.core.business_services.checks import check_event
from canopsis.core.business_services.health import MemberHealth
from canopsis.core.business_services.visibility import restrict_alarm
from canopsis.core.entities.entity import BUSINESS_SERVICES_HOST
from canopsis.core.entities.scope import Scope
from tests.support.core_samples import NOW, alarm_after, good
from tests.unit.core.business_services.test_late_events import service

SCOPE = Scope((frozenset({"web", f"{BUSINESS_SERVICES_HOST}/shop"}),))


def test_the_alarm_names_its_causes_but_does_not_link_to_the_outdated_alarm_of_a_silent_member():
    payment = service("pay", {"entity": "bank"})
    members = [
        MemberHealth(name="db", state=2, entity_id="component:db", alarm_id="current"),
        MemberHealth(name="web", state=3, entity_id="component:web", alarm_id="outdated", no_data="silent"),
        MemberHealth(name="Payment", state=2, entity_id=payment.entity_id, business_service="pay"),
    ]
    alarm = alarm_after(check_event(service("shop", {"entity": "db"}), 2, "Down", NOW, causes=members))
    assert alarm.business_service.causes == (
        ServiceCause("db", alarm_id="current", entity_id="component:db"),
        ServiceCause("web", entity_id="component:web"),
        ServiceCause("Payment", business_service="pay", entity_id=payment.entity_id),
    )


def test_a_check_with_an_invalid_report_still_opens_an_alarm():
    event = good(connector_name=SERVICE_SOURCE)
    event.extra = {REPORT_FIELD: "shop"}
    alarm = alarm_after(event)
    assert (alarm.state, alarm.business_service) == (2, None)


def test_a_user_sees_only_the_affected_services_in_their_scope():
    alarm = {"followers": {"affected": ["Payroll", "Shop"], "affected_ids": ["payroll", "shop"]}}
    assert restrict_alarm(alarm, SCOPE) == {"followers": {"affected": ["Shop"], "affected_ids": ["shop"]}}
    assert restrict_alarm(alarm, None)["followers"]["affected"] == ["Payroll", "Shop"]


def test_a_user_sees_only_the_causes_in_their_scope():
    db, web = {"entity_id": "component:db"}, {"entity_id": "component:web"}
    assert restrict_alarm({"business_service": {"causes": [db, web]}}, SCOPE) == {"business_service": {"causes": [web]}}
