"""The call that tells an outside service that the site works."""

from contextlib import nullcontext

import pytest

from canopsis.errors import DeliveryError
from canopsis.notifiers.http_call import call_heartbeat
from tests.support.services import ScriptedResponse, Service, serving


@pytest.mark.parametrize(
    ("body", "has_check"),
    [
        ("OK", True),
        ("OK (rate limited)", True),  # Other hosts of the site have just called.
        ("OK (not found)", False),
        ({"ok": True}, True),
        ({"ok": False, "msg": "no such monitor"}, False),
    ],
)
def test_the_status_200_does_not_prove_that_the_check_exists(body, has_check):
    class Monitor(Service):
        def take(self, _request):
            return ScriptedResponse(200, body)

    outcome = nullcontext() if has_check else pytest.raises(DeliveryError, match="no active check")
    with serving(Monitor()) as monitor, outcome:
        call_heartbeat(f"{monitor.url}/ping")
