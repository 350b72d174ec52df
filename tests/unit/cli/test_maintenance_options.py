"""The command-line options of a maintenance window: times, zones and covered entities."""

import argparse
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from canopsis.cli.maintenance import planning, times
from canopsis.cli.maintenance.where import read_coverage
from canopsis.errors import InputError

PARIS = ZoneInfo("Europe/Paris")
SATURDAY = datetime(2026, 3, 28, 22, 5, tzinfo=PARIS).timestamp()


def window(*argv):
    parse = argparse.ArgumentParser()
    planning.add_options(parse)
    return planning.window_of(parse.parse_args(argv), PARIS, SATURDAY)


@pytest.mark.parametrize(
    ("options", "start", "stop"),
    [
        (("--for", "8h"), None, "2026-03-29T05:05:00+00:00"),
        (("--for", "8h", "--repeat", "daily"), "2026-03-28T22:05:00+01:00", "2026-03-29T06:05:00"),
        (("--until", "6:00"), None, "2026-03-29T06:00:00"),
        (("--until", "22:00"), None, "2026-03-29T22:00:00"),
        (("--from", "22:00", "--until", "24:00"), "2026-03-28T22:00:00", "2026-03-29T00:00:00"),
        (("--from", "20:00", "--until", "Monday"), "2026-03-29T20:00:00", "2026-03-30T00:00:00"),
        (("--from", "Sunday  22:00", "--until", "02:00"), "2026-03-29T22:00:00", "2026-03-30T02:00:00"),
        (("--from", "sat 08:00", "--until", "sat 08:00"), "2026-04-04T08:00:00", "2026-04-11T08:00:00"),
        (("--from", "tomorrow 23:00", "--until", "2026-04-01"), "2026-03-29T23:00:00", "2026-04-01T00:00:00"),
        (("--from", "2026-05-01t22:00z", "--until", "01:00"), "2026-05-01T22:00:00+00:00", "2026-05-02T01:00:00"),
        (("--type", "pause"), None, None),
    ],
)
def test_time_options_set_the_start_and_stop_of_the_window(options, start, stop):
    document = window("web1", *options)
    assert (document.get("start"), document.get("stop"), document["timezone"]) == (start, stop, "Europe/Paris")


@pytest.mark.parametrize(
    ("argv", "field"),
    [
        (("--for", "1h"), "HOST"),
        (("web1",), "--until"),
        (("web1", "--for", "2"), "--for"),
        (("web1", "--until", "2h"), "--until"),
        (("web1", "--until", "2026-02-30"), "--until"),
        (("web1", "--for", "1h", "--from", "01/05/2026"), "--from"),
        (("web1", "--for", "1h", "--from", "someday"), "--from"),
        (("web1", "--for", "1h", "--repeat", "often"), "--repeat"),
        *((("--for", "1h", "--where", query), "--where") for query in ("site:paris", "team:a -x", "acked:no", " ")),
    ],
)
def test_missing_or_ambiguous_options_are_rejected(argv, field):
    with pytest.raises(InputError) as refused:
        window(*argv)
    assert refused.value.field == field


def test_target_arguments_are_parsed_into_hosts_services_and_wildcard_patterns():
    assert read_coverage(["web1,web2", "db1//var", "par-*", "db*/backup"], None) == {
        "hosts": ["web1", "web2"],
        "entities": ["resource:db1/%2Fvar"],
        "pattern": {"$or": [{"component": {"$like": "par-*"}}, {"component": {"$like": "db*"}, "resource": "backup"}]},
    }


def test_a_search_query_is_converted_to_the_windows_match_pattern():
    assert read_coverage([], "infos.site:paris team:network tag:a tag:b -host:core*")["pattern"] == {
        "infos.site": "paris",
        "team": "network",
        "tags": "a",
        "$and": [{"tags": "b"}],
        "$nor": [{"component": {"$like": "core*"}}],
    }


def test_time_zone_defaults_to_the_system_zone(monkeypatch, tmp_path):
    monkeypatch.setattr(times, "LOCALTIME", tmp_path / "localtime")
    monkeypatch.setattr(times, "TIMEZONE", tmp_path / "timezone")
    monkeypatch.delenv("TZ", raising=False)
    assert times.zone_named(None).key == "UTC"
    times.LOCALTIME.symlink_to("/usr/share/zoneinfo/Asia/Tokyo")
    assert times.zone_named(None).key == "Asia/Tokyo"
    monkeypatch.setenv("TZ", ":Europe/Paris")
    assert times.zone_named(None) == PARIS
    monkeypatch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
    with pytest.raises(InputError, match="--zone"):
        times.zone_named(None)
