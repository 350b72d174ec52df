"""Everyday tasks with the client that openapi-python-client generates."""

import os
import time
from datetime import UTC, datetime, timedelta

from canopsis_client import AuthenticatedClient, models
from canopsis_client.api.alarms import ack_alarms, listing_alarms, post_alarms_alarm_id_resolve
from canopsis_client.api.events import send_events
from canopsis_client.api.maintenance_windows import create_maintenance_windows
from canopsis_client.api.on_call import who_on_call

HOST = "python"
client = AuthenticatedClient(os.environ["CANOPSIS_URL"], os.environ["CANOPSIS_AUTHKEY"])

event = models.Event(connector="generated", connector_name="test", component=HOST, state=models.EventState(2))
assert isinstance(send_events.sync(client=client, body=event), models.SendEventsResponse202)

alarms: list[models.Alarm] = []
while not alarms:
    time.sleep(0.1)  # noqa: TID251 - a pause between polls
    page = listing_alarms.sync(client=client, component=HOST)
    assert isinstance(page, models.ListingAlarmsResponse200), page
    alarms = page.data

ack_alarms.sync(alarms[0].id, client=client, body=models.AckOne(message="On it"))
post_alarms_alarm_id_resolve.sync(alarms[0].id, client=client)

window = models.MaintenanceWindowThere(hosts=[HOST], stop=datetime.now(UTC) + timedelta(hours=1))
create_maintenance_windows.sync(client=client, body=window)

duties = who_on_call.sync(client=client)
assert isinstance(duties, models.WhoOnCallResponse200), duties
assert [duty.first.name for duty in duties.data if duty.first] == ["Ann"]

problem = ack_alarms.sync("unknown", client=client)
assert isinstance(problem, models.Problem)
assert problem.status == 404

# mypy --strict reports an unused ignore if the results are not typed.
until: str = duties.data[0].until  # type: ignore[assignment]
