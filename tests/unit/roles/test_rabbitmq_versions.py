"""What the role configures differently by the version of RabbitMQ."""

import pytest
from ansible.plugins.filter.core import FilterModule
from ansible.plugins.test import core
from jinja2 import Environment

from tests.unit.roles import tables


@pytest.mark.parametrize(("release", "limits"), [("3.10.8-1.1-a", []), ("4.0.5-6-a", [128 * 2**20])])
def test_rabbitmq_4_accepts_every_message_that_3_accepted(release, limits):
    """RabbitMQ 3 has this limit by default, and a new line in its configuration would restart it."""
    jinja = Environment()  # noqa: S701 - no HTML
    jinja.filters["regex_search"] = FilterModule().filters()["regex_search"]
    jinja.tests["version"] = core.version_compare
    template = jinja.from_string((tables.ROLES / "rabbitmq/templates/rabbitmq.conf.j2").read_text())
    lines = template.render(environment_releases={"rabbitmq-server": release}).splitlines()
    assert [int(line.split("=")[1]) for line in lines if line.startswith("max_message_size")] == limits
