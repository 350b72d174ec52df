"""Packages of conda-forge: `conda.py address NAME-VERSION-BUILD`, `conda.py unpack FILE FOLDER`.

CONDA_CHANNEL_ALIAS names a mirror.
"""

from __future__ import annotations

import os
import sys

from rattler import Channel, ChannelConfig
from rattler.package_streaming import extract


def main() -> None:
    """Print a package's URL or unpack a package, depending on the arguments."""
    verb, name, *folder = sys.argv[1:]
    if verb == "unpack":
        extract(name, folder[0])
        return
    alias = os.environ.get("CONDA_CHANNEL_ALIAS")
    channel = Channel("conda-forge", ChannelConfig(alias) if alias else ChannelConfig())
    sys.stdout.write(f"{channel.base_url}linux-64/{name}.conda")


if __name__ == "__main__":
    main()
