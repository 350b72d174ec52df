"""gunicorn's configuration: threads, limits, and an access log that masks keys.

``gunicorn -c python:canopsis.api.gunicorn_conf``; the address, the number of workers and the log
files stand in the command of ``etc/supervisord.d/webserver.conf``.
"""

from importlib import import_module as _import_module
from typing import Any as _Any

from canopsis.api.server.limits import THREADS as _THREADS
from canopsis.api.server.traffic import SHARED as _TRAFFIC
from canopsis.malloc_tuning import give_back as _give_back

worker_class = "canopsis.api.server.post_worker.PostWorker"
threads = _THREADS
# Well below the usual 1024 open files of a process: each has its connections to broker and database too.
worker_connections = 500
timeout = 30
graceful_timeout = 20
keepalive = 30
limit_request_line = 8190
limit_request_fields = 100
limit_request_field_size = 8190
max_requests = 0
logger_class = "canopsis.api.server.access_log.AccessLogger"
control_socket_disable = True


def on_starting(server: _Any) -> None:  # noqa: ANN401 - gunicorn's
    """Load the code before the port opens: a sender that is refused asks another host, one that is taken must wait.

    Not ``preload_app``: each worker reads the configuration and makes its own clients.
    """
    _import_module(server.app.app_uri.partition(":")[0])


def post_fork(_server: object, worker: _Any) -> None:  # noqa: ANN401 - gunicorn's
    """Bound what a worker keeps of large requests, and let it count its answers."""
    _give_back()
    _TRAFFIC.take(worker.age)


def child_exit(_server: object, worker: _Any) -> None:  # noqa: ANN401 - gunicorn's
    """Have new connections go to those that are left."""
    _TRAFFIC.leave(worker.age)
