"""How the comparison with Alertmanager decides which alerts were missed."""

import pytest

from tests.servers.alertmanager_oracle.generator import SENDERS, Episode, Target
from tests.servers.alertmanager_oracle.oracle import Message, compare

PAGE_ABOUT_TWO = "CRITICAL obj00001x00 (+1 related): obj00001a000\n\n1 related alarm:\n\nand 1 more"


def count_missed(alert_count, *pages, reported_until=600):
    episode = Episode("obj00001", SENDERS[0], "spread", "pod")
    for number in range(alert_count):
        Target(episode, f"obj00001x{number:02}", {}).fire(start=number)
    notified = "\n".join(f"firing {alert.token}" for alert in episode.alerts)
    messages = [Message("canopsis", "pager", 60 + index, text) for index, text in enumerate(pages)]
    ends = {alert.token: reported_until for alert in episode.alerts}
    [comparison] = compare([episode], [Message("alertmanager", "pager", 30, notified), *messages], ends)
    return len(comparison.find_missed_alerts())


def report_of(number):
    return f"Was CRITICAL for 4m: obj00001x{number:02}\n\nobj00001a{number:03}"


@pytest.mark.parametrize("reported", [1, 2])
def test_a_count_stands_for_the_alert_that_no_page_names(reported):
    assert count_missed(3, PAGE_ABOUT_TWO, report_of(reported)) == 0


def test_a_count_covers_no_more_alerts_than_it_says():
    assert count_missed(3, PAGE_ABOUT_TWO) == 1
    assert count_missed(4, PAGE_ABOUT_TWO, report_of(1)) == 1


def test_an_alert_is_missed_only_if_its_source_still_reported_it_when_alertmanager_sent_it():
    assert count_missed(1, reported_until=31) == 1
    assert count_missed(1, reported_until=29) == 0
