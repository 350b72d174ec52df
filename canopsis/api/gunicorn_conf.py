"""gunicorn's configuration: threads, limits, and an access log that masks API keys.

Use it with ``gunicorn -c python:canopsis.api.gunicorn_conf``. The bind address, the number of workers and the log files
are set on the command line in ``etc/supervisord.d/webserver.conf``.
"""

import gc as _gc
from importlib import import_module as _import_module
from typing import Any as _Any

from canopsis.api.limits import THREADS as _THREADS
from canopsis.api.server.traffic import SHARED as _TRAFFIC
from canopsis.base.clock_steps import watch_clock_steps as _watch_clock_steps
from canopsis.base.malloc_tuning import trim_heap as _trim_heap
from canopsis.base.malloc_tuning import tune_malloc as _give_back

worker_class = "canopsis.api.server.post_worker.PostWorker"
threads = _THREADS
# Well below the usual limit of 1024 open files, because a worker also connects to the broker and the database.
worker_connections = 500
timeout = 30
graceful_timeout = 20
keepalive = 30
limit_request_line = 8190
limit_request_fields = 100
limit_request_field_size = 8190
max_requests = 0
# By default, a SCRIPT_NAME header from a local proxy cuts a prefix off the path. Proxies pass on the client's headers,
# so one that admits only /ack/ would admit /ack/api/v1/alarms.
forwarder_headers = ""
logger_class = "canopsis.api.server.access_log.AccessLogger"
control_socket_disable = True


def on_starting(server: _Any) -> None:  # noqa: ANN401 - gunicorn's
    """Import the application before the port opens, so that clients fail over to another host instead of waiting.

    ``preload_app`` is not used, because each worker must read the configuration and create its own clients.
    """
    module, _, entry_point = server.app.app_uri.partition(":")
    if preload := getattr(_import_module(module), "preload", None):
        preload(entry_point)
    # Collections then skip the modules. That makes them short, and keeps those pages shared between the workers.
    _gc.collect()
    _gc.freeze()
    _trim_heap()


def post_fork(_server: object, worker: _Any) -> None:  # noqa: ANN401 - gunicorn's
    """Tune malloc in a new worker to release large blocks, and assign the worker its slot in the traffic counters."""
    _give_back()
    _TRAFFIC.take(worker.age)


def post_worker_init(worker: _Any) -> None:  # noqa: ANN401 - gunicorn's
    """Start the application's background threads."""
    _watch_clock_steps()
    module, _, entry_point = worker.app.app_uri.partition(":")
    if start_threads := getattr(_import_module(module), "start_threads", None):
        start_threads(entry_point, worker.app.wsgi())


def child_exit(_server: object, worker: _Any) -> None:  # noqa: ANN401 - gunicorn's
    """Clear the connection count of an exited worker.

    Workers leave new connections to the one that has the fewest, which must not be a dead one.
    """
    _TRAFFIC.leave(worker.age)
