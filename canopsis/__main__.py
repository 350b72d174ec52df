"""Runs the ``canopsis`` command as ``python -m canopsis``, for playbooks that know only the Python interpreter."""

import sys

from canopsis.cli.main import main

if __name__ == "__main__":
    sys.exit(main())
