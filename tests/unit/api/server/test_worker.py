"""The gunicorn worker's heartbeat."""

import logging
import time
from contextlib import closing

from gunicorn.config import Config

from canopsis.api.server.worker import Worker


def test_the_gunicorn_worker_heartbeat_is_written_at_most_four_times_a_second(monkeypatch):
    worker = Worker(age=0, ppid=1, sockets=[], app=None, timeout=30, cfg=Config(), log=logging.getLogger())

    def heartbeat_after_notify(now):
        with monkeypatch.context() as patch:
            patch.setattr(time, "monotonic", lambda: now)
            worker.notify()
        return worker.tmp.last_update()

    with closing(worker.tmp):
        assert [heartbeat_after_notify(now) for now in (100, 100.125, 100.25, 100.375)] == [100, 100, 100.25, 100.25]
