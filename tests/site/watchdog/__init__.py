import pytest

pytest.register_assert_rewrite("tests.site.watchdog.outages")
