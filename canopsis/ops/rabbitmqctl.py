"""Runs rabbitmqctl on a broker's host for facts that AMQP does not give."""

from __future__ import annotations

import json
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from canopsis.errors import SiteError
from canopsis.ops.configuration import files
from canopsis.ops.configuration.model import AMQP
from canopsis.ops.prefix import Prefix

_TIMEOUT = 20.0
_PATIENT = 120.0
_COLUMNS = ("name", "messages", "messages_ready", "messages_unacknowledged")


def is_here(prefix: Prefix) -> bool:
    """Tell whether this host has a broker of our packages."""
    return _command(prefix).exists()


def virtual_host(prefix: Prefix) -> str:
    """Return the virtual host of the site."""
    return str(files.look(prefix, AMQP).sections.get("master", {}).get("virtual_host", "canopsis"))


def list_queues(prefix: Prefix, *, patient: bool = False) -> list[dict[str, Any]]:
    """Return the queues of the site with their counts; none where the broker is not of our packages.

    Raises SiteError when the broker does not answer its command.
    """
    if not is_here(prefix):
        return []
    arguments = ("list_queues", "-p", virtual_host(prefix), *_COLUMNS, "--formatter", "json")
    found = _ask(prefix, "list the queues", arguments, _PATIENT if patient else _TIMEOUT)
    return [each for each in found if isinstance(each, dict)] if isinstance(found, list) else []


def export_definitions(prefix: Prefix) -> dict[str, Any]:
    """Return the broker's users, permissions, exchanges, queues, bindings and policies. Raises SiteError."""
    return dict(_ask(prefix, "export the definitions", ("export_definitions", "-"), _PATIENT))


def import_definitions(prefix: Prefix, definitions: Mapping[str, Any]) -> None:
    """Hand definitions to the broker, which may go on with them afterwards. Raises SiteError."""
    # By a private file: the command of RabbitMQ 4.0 waits for ever on its standard input.
    with tempfile.NamedTemporaryFile("w", suffix=".json", dir=prefix.run) as file:
        json.dump(definitions, file)
        file.flush()
        _run(prefix, "import the definitions", ("import_definitions", file.name), _PATIENT)


def delete_user(prefix: Prefix, name: str) -> None:
    """Delete a user, which ends its connections. Raises SiteError."""
    _run(prefix, f"delete the user {name}", ("delete_user", "--", name), _PATIENT)


def cluster_status(prefix: Prefix) -> dict[str, Any]:
    """Return the nodes with their versions, alarms, partitions and feature flags. Raises SiteError."""
    return dict(_ask(prefix, "tell the cluster's status", ("cluster_status", "--formatter", "json"), _PATIENT))


def own_queues(prefix: Prefix) -> list[dict[str, Any]]:
    """Return the durable queues that this host's broker leads, of all virtual hosts. Raises SiteError."""
    listed = ("--formatter", "json")
    columns = ("name", "type", "durable", "exclusive", "messages")
    return [
        queue
        for vhost in _ask(prefix, "list the virtual hosts", ("list_vhosts", *listed), _PATIENT)
        for queue in _ask(
            prefix, "list the queues", ("list_queues", "-p", vhost["name"], "--local", *columns, *listed), _PATIENT
        )
        if queue["durable"] and queue["exclusive"] is not True
    ]


def enable_feature_flag(prefix: Prefix, name: str) -> None:
    """Enable a feature flag on all nodes, for good. Raises SiteError."""
    _run(prefix, f"enable the feature flag {name}", ("enable_feature_flag", name), _PATIENT)


def _command(prefix: Prefix) -> Path:
    return prefix.path / "bin" / "rabbitmqctl"


def _ask(prefix: Prefix, what: str, arguments: Sequence[str], timeout: float) -> Any:  # noqa: ANN401 - JSON
    try:
        return json.loads(_run(prefix, what, arguments, timeout))
    except ValueError:
        raise SiteError(f"rabbitmqctl cannot {what}; see var/log/rabbitmq/") from None


def _run(prefix: Prefix, what: str, arguments: Sequence[str], timeout: float) -> bytes:
    command = [str(_command(prefix)), "--quiet", *arguments]
    try:
        return subprocess.run(command, input=b"", capture_output=True, timeout=timeout, check=True).stdout
    except subprocess.TimeoutExpired:
        raise SiteError(f"rabbitmqctl does not answer within {timeout:g} s; see var/log/rabbitmq/") from None
    except (OSError, subprocess.CalledProcessError):
        raise SiteError(f"rabbitmqctl cannot {what}; see var/log/rabbitmq/") from None
