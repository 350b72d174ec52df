"""Asks the login servers regularly whether they still admit the users who have access, or are paged."""

import logging
import time
from collections.abc import Sequence

from pymongo.errors import OperationFailure

from canopsis.api.auth import Login
from canopsis.errors import CanopsisError

INTERVAL = 300.0

_LOG = logging.getLogger(__name__)


def keep_reviewing_users(logins: Sequence[Login]) -> None:
    """Review the users at each interval, for as long as the process runs. An outage suspends nobody."""
    while True:
        for login in logins:
            try:
                login.review_users()
            except (CanopsisError, OperationFailure) as error:
                _LOG.warning("the users of %s are not reviewed: %s", login.source, error)
        time.sleep(INTERVAL)  # noqa: TID251 - the pause between reviews
