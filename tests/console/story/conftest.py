"""A scene that fails shows what differs."""

import pytest

pytest.register_assert_rewrite("story_telling")
