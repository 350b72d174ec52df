"""The settings of ``etc/client.conf``: how commands reach the API."""

from dataclasses import dataclass, field
from typing import Annotated

from canopsis.base.settings import CaFile, setting, time_limit


@dataclass(frozen=True, slots=True)
class ClientSettings:
    """The API's address and key. ``source`` is the file that they come from."""

    urls: Annotated[
        tuple[str, ...], setting("The web servers; if one is down, the next is tried.", "urls", key="url")
    ] = ("http://127.0.0.1:8082",)
    authkey: Annotated[
        str, setting("An API key; `canopsis key make` creates one.", "token", required=True, secret=True)
    ] = field(default="", repr=False)
    timeout: Annotated[float, time_limit("How long to wait for a response.")] = 30.0
    ca_file: CaFile = ""
    source: str = "client.conf"
