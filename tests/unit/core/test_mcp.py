"""The site-wide settings for AI assistants."""

import pytest

from canopsis.core.mcp import McpSettings
from canopsis.core.rules.rule import parse
from canopsis.errors import InputError


def test_enabling_assistants_does_not_allow_actions():
    assert not parse(McpSettings, {"id": "default", "enabled": True}).allow_actions


def test_a_second_set_of_settings_is_rejected():
    with pytest.raises(InputError, match=r"id: 'other' is not valid\. Use default"):
        parse(McpSettings, {"id": "other"})
