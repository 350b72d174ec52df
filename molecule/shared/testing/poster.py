"""Posts events to several hosts in turn until each event is accepted, and prints the result as JSON.

It needs only the standard library: `python3 - RUN KEY BATCHES SIZE EVERY ENOUGH AUTHORITIES HOST… < poster.py`.

A batch of SIZE events starts at intervals of EVERY seconds, even if earlier batches are pending.
Creating the file ENOUGH stops the run. The `.confirmed` file beside it records when each batch was accepted.
AUTHORITIES is the CA file, or - for an API without TLS.
"""

from __future__ import annotations

import http.client
import json
import socket
import ssl
import sys
import threading
import time
import urllib.request
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from urllib.error import HTTPError, URLError

LONGEST = 90
"""Seconds until a batch fails the test. RabbitMQ can take 75 to give up on a silent host."""
REQUEST_TIMEOUT = 5
"""Seconds before the next host is tried. A host without power never responds."""
SENDERS = 100


def batch(run: str, number: int, size: int) -> list[dict[str, object]]:
    """Return events of ``size`` resources. A tenth of them has another state than in the batch before."""
    fixed = {"connector": run, "connector_name": "poster", "event_type": "check", "source_type": "resource"}
    return [
        {
            **fixed,
            "component": run,
            "resource": f"r{i}",
            "state": (number + i) // 10 % 2 * 2,
            "event_id": f"{run}.{number}.{i}",
        }
        for i in range(size)
    ]


def post(host: str, key: str, authorities: str, events: list[dict[str, object]]) -> None:
    """Post events. Raises OSError or HTTPException if the host does not accept them."""
    # Reload the CA file each time, because it may be rotated during the run.
    tls = None if authorities == "-" else ssl.create_default_context(cafile=authorities)
    url = f"http{'s' if tls else ''}://{host}:8082/api/v1/events"
    headers = {"X-Canopsis-Authkey": key, "Content-Type": "application/json", "X-Canopsis-Retries": "true"}
    request = urllib.request.Request(url, json.dumps(events).encode(), headers)  # noqa: S310 - http(s), see above
    with urllib.request.urlopen(request, timeout=REQUEST_TIMEOUT, context=tls) as answer:  # noqa: S310
        answer.read()


def kind_of(error: Exception) -> str:
    """Return the HTTP status of a failure, or the name of the exception."""
    if isinstance(error, HTTPError):
        return str(error.code)
    return type(error.reason if isinstance(error, URLError) else error).__name__


def post_until_accepted(
    hosts: list[str], number: int, key: str, authorities: str, events: list[dict[str, object]]
) -> list[str]:
    """Retry until a host accepts the events, and return the failures. Raises like `post` after LONGEST seconds."""
    pause, end, failures = threading.Event(), time.monotonic() + LONGEST, list[str]()
    for attempt in range(LONGEST * 2):
        try:
            post(hosts[(number + attempt) % len(hosts)], key, authorities, events)
        except (OSError, http.client.HTTPException) as error:
            if time.monotonic() > end:
                raise
            failures.append(kind_of(error))
            pause.wait(0.5)
        else:
            return failures
    raise OSError(f"batch {number} was never taken")


def remember_addresses(hosts: list[str]) -> None:
    """Resolve host names in the background, because Podman's DNS hangs on the name of a stopped host."""
    known: dict[object, str] = {}
    ask = socket.getaddrinfo

    def follow(host: str) -> None:
        while True:
            with suppress(OSError):
                known[host] = socket.gethostbyname(host)
            time.sleep(2)  # noqa: TID251 - the retry delay

    for host in hosts:
        threading.Thread(target=follow, args=(host,), daemon=True).start()
    socket.getaddrinfo = lambda host, *more, **named: ask(known.get(host, host), *more, **named)


def main() -> None:
    """Post all batches, or stop early when the stop file appears."""
    run, key, batches, size, every, enough, authorities, *hosts = sys.argv[1:]
    remember_addresses(hosts)
    pause, began = threading.Event(), time.monotonic()
    confirmed: dict[int, float] = {}

    def send(number: int, due: float) -> tuple[list[str], float]:
        failures = post_until_accepted(hosts, number, key, authorities, batch(run, number, int(size)))
        confirmed[number] = time.time()
        return failures, time.monotonic() - due

    sending = []
    with ThreadPoolExecutor(SENDERS) as pool:
        for number in range(int(batches)):
            due = began + number * float(every)
            pause.wait(max(0.0, due - time.monotonic()))
            if Path(enough).exists():
                break
            sending.append(pool.submit(send, number, due))
    taken = [future.result() for future in sending]
    Path(enough).with_suffix(".confirmed").write_text(json.dumps(confirmed))
    said = {
        "sent": len(taken) * int(size),
        "seconds": round(time.monotonic() - began, 1),
        "failures": Counter(kind for failures, _ in taken for kind in failures),
        "slowest": round(max((waited for _, waited in taken), default=0.0), 2),
    }
    sys.stdout.write(json.dumps(said))


if __name__ == "__main__":
    main()
