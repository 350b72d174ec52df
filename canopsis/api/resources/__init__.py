"""The API's web services, one per module. The module name is the key in ``[webservices]`` of ``webserver.conf``.

The app registers every ``Resource`` that these modules declare. The names are listed without importing the modules,
because the command line and the configuration code also need them.
"""

from __future__ import annotations

import pkgutil

MODULES = {
    each.name.rpartition(".")[2]: each.name
    for each in pkgutil.walk_packages(__path__, f"{__name__}.")
    if not each.ispkg
}

SERVICES = tuple(sorted(MODULES))
"""The web services that ``[webservices]`` can enable or disable. They are enabled by default."""
