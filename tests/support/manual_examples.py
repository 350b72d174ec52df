"""Finds the examples in the text of a page of the manual."""

import re
import textwrap

from canopsis.core.rules.kinds import kinds
from canopsis.formats.config_as_code import documents_of, items_of


def code_blocks(text, language):
    """Return the code blocks whose language matches the regular expression ``language``."""
    fence = re.compile(rf"^ *```(?:{language})\n(.*?)^ *```", re.DOTALL | re.MULTILINE)
    return [textwrap.dedent(block) for block in fence.findall(text)]


def shell_lines(text):
    """Yield the lines of the shell examples. A quoted text may span lines."""
    for block in code_blocks(text, "sh|bash|console"):
        line = ""
        for part in block.replace("\\\n", "").splitlines():
            line += re.sub(r"^\$ |(^|\s+)#.*", "", part)
            if re.sub(r"""'[^']*'|"[^"]*\"""", "", line).count("'") == 0:
                yield line
                line = ""


def configuration_examples(text):
    """Yield the items of each example of a configuration file."""
    for block in code_blocks(text, "yaml"):
        has_items = re.search(r"^(- )?\{?kind:", block, re.MULTILINE)
        has_sections = any(key in kinds() for key in re.findall(r"^([\w-]+):$", block, re.MULTILINE))
        if has_items or has_sections:
            yield items_of("example.yml", documents_of("example.yml", [block]))
