"""What the watchdog must do in every outage: mail the fallback within three minutes, and again on recovery."""

import time
from contextlib import contextmanager

from tests.site.local_site import eventually

SERVERS = ("rabbitmq-server", "mongodb")
ENGINES = ("engine-cleaner", "engine-worker", "engine-sender")
DEADLINE = 180


def await_good_minute(heartbeats):
    """Wait until the time that the site took to start no longer counts towards the next outage."""
    calls = len(heartbeats)
    eventually(lambda: len(heartbeats) >= calls + 2, 180, "the heartbeat URL is called twice")


@contextmanager
def reported_outage(site, outside, record_property):
    """Yield a function that waits for the first mail. Afterwards, the site must recover and say so."""
    mails, heartbeats = outside
    mails.clear()
    began = time.monotonic()

    def await_mail():
        eventually(lambda: mails, began + DEADLINE - time.monotonic(), "the fallback gets a mail")
        record_property("seconds to the mail", round(time.monotonic() - began))
        assert [at for at in heartbeats if at > began + 30] == []
        return mails[0].get_body(("plain",)).get_content()

    yield await_mail
    eventually(lambda: len(mails) > 1, 400, "the fallback learns of the recovery")
    assert [mail["Subject"].split()[0] for mail in mails] == ["CRITICAL", "Resolved:"]
    site.ready()
    assert heartbeats[-1] > began + 120
