"""The labels that an alarm keeps of its alerts."""

from canopsis.core.alarms.alarm import Alert
from canopsis.core.alarms.labels import MAX_LENGTH, combined_labels, sent_labels


def test_labels_that_are_malformed_or_too_long_are_not_kept():
    assert sent_labels({"alert_labels": {"job": "a=b"}}) == ("job=a=b",)
    assert sent_labels({"alert_labels": ["job"]}) == ()
    assert sent_labels({"alert_labels": {"job": "x" * MAX_LENGTH}}) == ()


def test_combined_alert_labels_keep_every_value_and_flag_labels_that_differ():
    alerts = [Alert("a", 2, labels=("job=node", "team=db")), Alert("b", 1, labels=("job=node",))]
    assert combined_labels(alerts, None) == ["job=node", "team=", "team=db", "team"]


def test_an_alarm_that_recovers_keeps_its_labels():
    assert combined_labels([], ["job=node"]) == ["job=node"]
