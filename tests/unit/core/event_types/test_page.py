"""The fields of a page by hand."""

import pytest

from canopsis.errors import InvalidEvent
from tests.support.core_samples import good


@pytest.mark.parametrize("recipients", [["team:dba"], "chat " * 51, "group:dba"], ids=["list", "too many", "bad kind"])
def test_invalid_recipients_are_rejected(recipients):
    with pytest.raises(InvalidEvent) as rejected:
        good(event_type="page", state=None, recipients=recipients)
    assert rejected.value.field == "recipients"
