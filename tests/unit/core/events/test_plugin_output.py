"""Parsing the output of monitoring plugins."""

import pytest
from hypothesis import given

from canopsis.core.events.perfdata import parse
from canopsis.core.events.plugin_output import PluginOutput, parse_output
from canopsis.core.events.warnings import Warnings
from tests.support.core_samples import texts


@pytest.mark.parametrize(
    ("text", "output", "long_output", "perf_data"),
    [
        ("", "", "", ""),
        ("OK", "OK", "", ""),
        ("OK - load 0.1\n", "OK - load 0.1", "", ""),
        ("test OK: test |size=2102B;;;0", "test OK: test", "", "size=2102B;;;0"),
        ("OK | a=1 b=2\n", "OK", "", "a=1 b=2"),
        ("OK | a=1\nfirst\nsecond | b=2\nc=3\n", "OK", "first\nsecond", "a=1  b=2 c=3"),
        ("OK\nfirst\nsecond", "OK", "first\nsecond", ""),
        ("OK\nfirst | b=2\nc=3", "OK", "first", "b=2 c=3"),
        ("OK | a=1\r\nlong\r\n", "OK", "long", "a=1"),
        ("| a=1", "", "", "a=1"),
        ("OK: a|b are up | 'c d'=1", "OK: a|b are up", "", "'c d'=1"),
        ("OK: x | y", "OK: x | y", "", ""),
        ("OK |", "OK", "", ""),
        ("OK | 5 min avg Load=59%", "OK", "", "5 min avg Load=59%"),
        ("\x1b[1;32mOK\x1b[0m | a=U", "OK", "", "a=U"),
        ("\n\nOK", "OK", "", ""),
    ],
)
def test_output_is_split_into_summary_long_output_and_perf_data(text, output, long_output, perf_data):
    assert parse_output(text) == PluginOutput(output, long_output, perf_data)


def test_the_perf_data_of_all_lines_is_one_string_that_can_be_parsed():
    parts = parse_output("DISK OK | /=2643MB;5948;5958;0;5968\nall is well | /boot=68MB;88;93;0;98\n/home=69357MB")
    assert [(item.metric, item.value, item.unit) for item in parse(parts.perf_data, Warnings())] == [
        ("/", 2643, "MB"),
        ("/boot", 68, "MB"),
        ("/home", 69357, "MB"),
    ]


@given(texts)
def test_summary_and_perf_data_are_always_single_lines(text):
    parts = parse_output(text)
    assert "\n" not in parts.output
    assert "\n" not in parts.perf_data
