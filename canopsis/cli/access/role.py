"""``canopsis role``: ``canopsis rules`` for roles."""

from __future__ import annotations

from collections.abc import Sequence

from canopsis.cli.common import command
from canopsis.cli.daily import rules
from canopsis.core.rules.role import KIND

EXAMPLES = """
canopsis role list
canopsis role show web-team               one as a file
canopsis role apply roles.yml             makes or replaces what the file holds (YAML or JSON; - for the standard input)
canopsis role delete web-team
canopsis api GET /api/v1/rights           which rights there are
"""


@command
def main(argv: Sequence[str] | None = None) -> int:
    """Run ``canopsis role``; return its exit code."""
    return rules.run("canopsis role", "List or change roles.", EXAMPLES, KIND.name, argv)
