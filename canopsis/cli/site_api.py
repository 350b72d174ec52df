"""The API client of the site that a command runs on."""

from canopsis.client.apiclient import Api
from canopsis.ops.config_files import files
from canopsis.ops.prefix import Prefix


def site_api() -> Api:
    """Return a client with the settings of ``etc/client.conf``. Raises SiteError and ConfigError."""
    return Api(files.client(Prefix.find()))
