"""The web services, one module each: its name is that of the service in ``[webservices]`` of ``webserver.conf``.

A module that is put here is served: ``app`` takes every ``Resource`` that it declares. Nothing is imported to know the
names: commands and configuration ask for them too.
"""

from __future__ import annotations

import pkgutil

MODULES = {
    each.name.rpartition(".")[2]: each.name
    for each in pkgutil.walk_packages(__path__, f"{__name__}.")
    if not each.ispkg
}

SERVICES = tuple(sorted(MODULES))
"""The web services that ``[webservices]`` turns on and off; one that is not named there is on."""
