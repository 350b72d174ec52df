"""Enables pytest's assertion rewriting, so that a failing scene shows the difference."""

import pytest

pytest.register_assert_rewrite("tests.console.story.story_telling")
