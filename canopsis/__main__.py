"""``python -m canopsis`` is ``canopsis``, for a playbook that knows only the controller's Python."""

import sys

from canopsis.cli.main import main

if __name__ == "__main__":
    sys.exit(main())
