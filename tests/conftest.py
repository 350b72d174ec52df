"""Options and plugins of every test run."""

import gc

from hypothesis import HealthCheck, settings

from tests.support.runner.progress import Progress
from tests.support.runner.results import Results
from tests.support.runner.scheduling import Groups
from tests.support.runner.sizes import SizeSelection

pytest_plugins = ["tests.support.server_pool"]

# No deadline, because the machine may be busy. The examples are always the same, so a failure can be repeated.
_COMMON = {"deadline": None, "database": None, "suppress_health_check": [HealthCheck.too_slow]}
settings.register_profile("short", max_examples=25, stateful_step_count=30, derandomize=True, **_COMMON)
settings.register_profile("release", max_examples=200, stateful_step_count=50, derandomize=True, **_COMMON)


def pytest_addoption(parser):
    help_text = "which tests to run; rest is full without quick, and release has the long ones"
    parser.addoption("--size", choices=("quick", "rest", "full", "release"), help=help_text)


def pytest_configure(config):
    # Collecting the tests allocates many objects, and hardly any garbage.
    gc.set_threshold(20_000)
    settings.load_profile("release" if config.option.size == "release" else "short")
    config.pluginmanager.register(SizeSelection(config))
    config.pluginmanager.register(Groups())
    is_controller = not hasattr(config, "workerinput")
    if is_controller:
        config.pluginmanager.register(Results(config))
    if is_controller and config.get_verbosity() < 0:
        config.pluginmanager.register(Progress(config))


def pytest_collection_finish():
    # The collected tests are half a million objects. A garbage collection that visits them all would pause a test.
    gc.freeze()
