"""The site-wide settings of notifications."""

import pytest

from canopsis.core.notifications.notification_settings import NotificationSettings
from canopsis.errors import InputError


def test_a_push_service_is_a_host_name_and_not_a_url():
    with pytest.raises(InputError, match=r"push_services\[1\]"):
        NotificationSettings(id="default", push_services=["*.example.org:8443", "https://example.org"]).check()


def test_push_cannot_be_the_fallback():
    with pytest.raises(InputError, match="does not work while Canopsis is down"):
        NotificationSettings(id="default", fallback=["push:ann"]).check()
