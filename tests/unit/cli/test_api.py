"""Commands that call the API: api, alarms, dead-letters."""

import io
import json
import sys
import time
from typing import Any

import pytest

from canopsis.cli import alarms, api, dead_letters, overview
from canopsis.client import apiclient
from canopsis.client.apiclient import ApiResponse
from canopsis.errors import InputError, SiteError, truncate
from canopsis.ops.config_files import files
from tests.unit.cli.cli_fakes import Asked

ALARM: dict[str, Any] = {
    "_id": "a1",
    "state": 2,
    "status": 1,
    "created": 1000.0,
    "component": "web1",
    "resource": "disk",
    "output": "disk is  full\nreally",
    "ack": {"author": "alice", "message": "", "t": 1.0},
}


class TestApi:
    def test_response_is_printed_as_json(self, api, capsys):
        api.answer([{"name": "é"}])
        assert run_api("get", "/api/v1/status") == 0
        assert json.loads(capsys.readouterr().out)["data"] == [{"name": "é"}]
        assert (api.asked[0].method, api.asked[0].path, api.asked[0].body) == ("GET", "/api/v1/status", None)

    def test_request_body_can_come_from_an_argument_a_file_or_stdin(self, api, tmp_path, monkeypatch):
        api.answer([])
        path = tmp_path / "events.json"
        path.write_bytes(b"[1]")
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(b"[2]")))
        for given in ('{"a": "b"}', f"@{path}", "-"):
            assert run_api("POST", "/api/v1/events", "--data", given) == 0
        assert [asked.body for asked in api.asked] == [b'{"a": "b"}', b"[1]", b"[2]"]

    def test_error_response_is_printed_and_summarised_on_stderr(self, api, capsys):
        api.refuse(400, "state: 7 is not valid", field="state")
        assert run_api("POST", "/api/v1/events", "--data", "{}") == 1
        out, err = capsys.readouterr()
        assert json.loads(out)["field"] == "state"
        assert err == "error: 400 Refused: state: 7 is not valid\n"

    def test_non_json_response_is_printed_verbatim(self, api, capsys):
        api.respond = lambda _asked: ApiResponse(200, "OK", b"plain text", "text/plain")
        assert run_api("GET", "/healthz") == 0
        assert capsys.readouterr().out == "plain text\n"

    def test_empty_response_prints_nothing(self, api, capsys):
        api.respond = lambda _asked: ApiResponse(204, "No Content", b"", "text/plain")
        assert run_api("DELETE", "/x") == 0
        assert capsys.readouterr().out == ""

    def test_missing_data_file_is_rejected(self, api, capsys):
        api.answer([])
        assert run_api("POST", "/x", "--data", "@/nowhere") == 2
        assert "--data: '@/nowhere' cannot be read (No such file or directory)" in capsys.readouterr().err
        assert api.asked == []

    def test_path_without_a_leading_slash_is_rejected(self, api, capsys):
        assert run_api("GET", "status") == 2
        assert "PATH: 'status' is not valid. Use a path that begins with /" in capsys.readouterr().err
        assert api.asked == []

    def test_unknown_http_method_is_rejected(self):
        with pytest.raises(SystemExit):
            run_api("FETCH", "/")


def run_api(*argv: str) -> int:
    return api.main(argv)


class TestApiResponse:
    @pytest.mark.parametrize(
        ("content", "text"),
        [
            (b'{"detail": "no"}', "400 Bad: no"),
            (b"{}", "400 Bad"),
            (b"[]", "400 Bad"),
            (b"<html>", "400 Bad"),
            (b"\xff", "400 Bad"),
        ],
    )
    def test_problem_text_has_the_status_and_any_detail(self, content, text):
        assert ApiResponse(400, "Bad", content).problem() == text

    @pytest.mark.parametrize(("status", "good"), [(200, True), (202, True), (302, True), (400, False), (503, False)])
    def test_status_below_400_counts_as_success(self, status, good):
        assert ApiResponse(status, "", b"").good is good

    def test_parsing_a_non_json_response_raises_site_error(self):
        with pytest.raises(SiteError, match="is not JSON: is another program at this URL"):
            ApiResponse(200, "OK", b"<html>").json()

    def test_client_returns_data_or_raises_on_an_error_response(self, api, prefix):
        client = apiclient.Api(files.client(prefix))
        api.answer([1, 2])
        assert client.data("GET", "/x") == [1, 2]
        api.refuse(404, "there is no alarm x")
        with pytest.raises(SiteError, match="GET /x: 404 Refused: there is no alarm x"):
            client.data("GET", "/x")


class TestAlarms:
    def test_alarms_are_printed_as_a_table(self, api, capsys, monkeypatch):
        monkeypatch.setattr(alarms.time, "time", lambda: 1090.0)
        api.answer([ALARM | {"display_name": "K7QX-27AB"}], total=1)
        assert alarms.main([]) == 0
        assert capsys.readouterr().out.splitlines() == [
            "STATE     STATUS   AGE  ACK    NAME       WHAT       OUTPUT",
            "CRITICAL  ongoing  2m   alice  K7QX-27AB  web1/disk  disk is full really",
            "1 alarm",
        ]
        assert api.asked[0].path == "/api/v1/alarms"
        assert api.asked[0].query == {"show": "open", "limit": 50}

    def test_status_column_distinguishes_resolved_from_ok_and_cancelled_alarms(self, api, capsys):
        states = {"ok": (0, True), "ongoing": (1, True), "cancelled": (4, True), "resolved": (0, False)}
        api.answer([ALARM | {"status": status, "open": is_open} for status, is_open in states.values()])
        alarms.main(["--show", "all", "state:critical", "component:a b"])
        assert [line.split()[1] for line in capsys.readouterr().out.splitlines()[1:-1]] == list(states)

    def test_negated_search_term_is_not_parsed_as_an_option(self, api):
        api.answer([])
        assert alarms.main(["-state:ok", "not", "slow", "host:a b", "--sort", "-state"]) == 0
        asked = api.asked[0].query
        assert (asked["q"], asked["sort"]) == ('-state:ok not slow host:"a b"', "-state")

    def test_empty_alarm_list_prints_no_alarms(self, api, capsys):
        api.answer([])
        assert alarms.main([]) == 0
        assert capsys.readouterr().out == "no alarms\n"

    @pytest.mark.parametrize(
        ("argv", "line"),
        [(["lsit"], "no alarms match the search: lsit"), (["--component", "wbe1"], "no alarms match the filters")],
    )
    def test_empty_search_does_not_read_as_a_site_without_alarms(self, api, capsys, argv, line):
        api.answer([])
        alarms.main(argv)
        assert capsys.readouterr().out == f"{line}\n"

    def test_list_is_a_verb_and_no_search_word(self, api):
        api.answer([ALARM])
        alarms.main(["list", "disk"])
        assert api.asked[0].query["q"] == "disk"

    def test_total_that_the_api_stopped_counting_is_a_lower_bound(self):
        page = {"data": [ALARM], "total": 10_000, "exact": False}
        assert alarms.render(page, 0, 200).endswith("\n1 of at least 10000 alarms")

    def test_overview_keeps_each_problem_on_one_line(self, api, capsys):
        problem = {"state": 2, "name": "db1", "unhandled": 1, "since": 0, "output": "disk full\r\n/var: 100 %"}
        api.respond = lambda asked: ApiResponse(
            200, "OK", json.dumps({"data": [problem] if asked.path.endswith("/problems") else []}).encode()
        )
        overview.main([])
        assert capsys.readouterr().out.endswith("  disk full /var: 100 %\n")

    def test_truncated_alarm_list_shows_the_total(self, api, capsys):
        api.answer([ALARM], total=70)
        alarms.main(["--limit", "1"])
        assert capsys.readouterr().out.endswith("\n1 of 70 alarms\n")

    def test_alarm_steps_are_fetched_across_pages(self, api, capsys, monkeypatch):
        monkeypatch.setenv("TZ", "UTC")
        time.tzset()
        step = {"type": "stateinc", "t": 1000.0, "author": "nagios.n1", "message": "two\nlines", "value": 2}
        parts: dict[object, tuple[str | None, int]] = {None: ("p1", 2), "p1": ("p2", 2), "p2": (None, 2)}

        def respond(asked: Asked) -> ApiResponse:
            older = asked.query.get("older")
            if asked.path == "/api/v1/alarms":
                data: dict[str, Any] = {"data": [ALARM], "total": 1}
            else:
                following, count = parts[older]
                data = {"data": [step] * count, "older": following, "total": 6}
            return ApiResponse(200, "OK", json.dumps(data).encode())

        api.respond = respond
        assert alarms.main(["--steps", "--limit", "3"]) == 0
        line = "1970-01-01 00:16:40+00:00  stateinc  2      nagios.n1  two lines"
        assert capsys.readouterr().out.splitlines() == [
            "CRITICAL ongoing  web1/disk",
            "TIME                       STEP      VALUE  AUTHOR     MESSAGE",
            *[line] * 3,
        ]
        assert [asked.query.get("older") for asked in api.asked[1:]] == [None, "p1"]
        assert alarms.main(["--steps", "--json"]) == 0
        assert len(json.loads(capsys.readouterr().out)[0]["steps"]) == 6

    def test_alarm_filter_options_become_query_parameters(self, api):
        api.answer([])
        alarms.main(
            [
                "--show",
                "all",
                "--state",
                "critical,1",
                "--component",
                "web1",
                "--resource",
                "d",
                "--connector",
                "c",
                "--tag",
                "t",
                "--search",
                "full",
                "--not-acked",
                "--sort",
                "created",
                "--descending",
                "--limit",
                "5",
            ]
        )
        assert api.asked[0].query == {
            "show": "all",
            "state": "2,1",
            "component": "web1",
            "resource": "d",
            "connector": "c",
            "tag": "t",
            "search": "full",
            "acked": "false",
            "sort": "-created",
            "limit": 5,
        }

    def test_alarms_can_be_printed_as_json(self, api, capsys):
        api.answer([ALARM])
        assert alarms.main(["--json"]) == 0
        assert json.loads(capsys.readouterr().out) == [ALARM]

    def test_rejected_alarm_query_prints_the_api_error(self, api, capsys):
        api.refuse(400, "sort: 'x' is not valid")
        assert alarms.main(["--sort", "x"]) == 1
        assert capsys.readouterr().err == "error: cannot list alarms: 400 Refused: sort: 'x' is not valid\n"

    @pytest.mark.parametrize(
        ("text", "states"), [("ok", "0"), ("Warning, 3", "1,3"), ("UNKNOWN", "3"), ("0,1,2,3", "0,1,2,3")]
    )
    def test_state_option_accepts_names_and_numbers(self, text, states):
        assert alarms.states(text) == states

    @pytest.mark.parametrize("text", ["bad", "4", "1,", "critical;ok"])
    def test_state_option_rejects_unknown_states(self, text):
        with pytest.raises(InputError, match=r"--state: .* Use ok, warning, critical, unknown, or 0 to 3"):
            alarms.states(text)

    @pytest.mark.parametrize(
        ("seconds", "text"),
        [(-5, "0s"), (0, "0s"), (59.4, "59s"), (60, "1m"), (3599, "60m"), (7200, "2h"), (86400 * 3, "3d")],
    )
    def test_age_is_formatted_in_a_suitable_unit(self, seconds, text):
        assert alarms.age(seconds) == text

    def test_long_text_is_truncated_with_an_ellipsis(self):
        assert truncate("abcdef", 6) == "abcdef"
        assert truncate("abcdefg", 6) == "abcde…"

    def test_a_narrow_terminal_keeps_all_columns(self):
        lines = alarms.render({"data": [ALARM | {"output": "x" * 500}], "total": 1}, 1000.0, 10).splitlines()
        assert "web1/disk" in lines[1]
        assert lines[1].endswith("x…")
        assert len(lines[1]) < 120

    def test_alarm_with_unknown_state_and_status_is_still_shown(self):
        odd = {"state": 9, "status": 9, "created": 0, "component": "web1", "resource": None}
        assert alarms.row(odd, 0) == ("9", "9", "0s", "", "", "web1", "")

    def test_watch_continues_while_the_api_is_unavailable(self, api, capsys, monkeypatch):
        turns = 0

        def respond(_asked: Asked) -> ApiResponse:
            nonlocal turns
            turns += 1
            if turns == 2:
                raise SiteError("no API at http://x")
            if turns == 4:
                raise KeyboardInterrupt
            return ApiResponse(200, "OK", json.dumps({"data": [ALARM], "total": 1}).encode())

        waited: list[float] = []

        def select(
            _read: object, _write: object, _odd: object, seconds: float
        ) -> tuple[list[int], list[int], list[int]]:
            waited.append(seconds)
            return [], [], []

        monkeypatch.setattr(alarms.select, "select", select)
        api.respond = respond
        assert alarms.main(["--watch", "--interval", "0.5"]) == 130
        out, err = capsys.readouterr()
        assert err == ""
        assert out.count("web1/disk") == 2
        assert "no API at http://x\ntrying again" in out
        assert waited == [0.5, 0.5, 0.5]

    def test_json_watch_prints_one_line_per_refresh(self, api, capsys, monkeypatch):
        def stop(*_: object):
            raise KeyboardInterrupt

        monkeypatch.setattr(alarms, "_pause", stop)
        api.answer([ALARM])
        assert alarms.main(["--watch", "--json"]) == 130
        (line,) = capsys.readouterr().out.splitlines()
        assert json.loads(line)["data"] == [ALARM]


LETTER = {"_id": "l1", "received": "2026-02-28T12:00:00.123Z", "engine": "cleaner_events", "reason": "state: 7"}


class TestDeadLetters:
    def test_dead_letters_are_filtered_and_listed_as_a_table(self, api, capsys):
        api.answer([LETTER, LETTER | {"_id": "l2", "reason": "x" * 500}])
        assert dead_letters.main(["list", "--engine", "e", "--field", "f", "--search", "s", "--limit", "3"]) == 0
        lines = capsys.readouterr().out.splitlines()
        assert lines[1].split() == ["l1", "2026-02-28T12:00:00", "cleaner_events", "state:", "7"]
        assert all(len(line) <= 120 for line in lines)
        assert api.asked[0].query == {"engine": "e", "field": "f", "search": "s", "limit": 3}

    def test_empty_dead_letter_list_prints_a_message(self, api, capsys):
        api.answer([])
        assert dead_letters.main(["list"]) == 0
        assert capsys.readouterr().out == "no dead letters\n"

    def test_show_prints_the_dead_letter_body(self, api, capsys):
        api.answer([LETTER | {"body": '{"a": 1}', "body_encoding": "utf-8", "headers": {}}])
        assert dead_letters.main(["show", "a/b"]) == 0
        out = capsys.readouterr().out
        assert out.endswith('\n{"a": 1}\n')
        assert "headers" not in out
        assert api.asked[0].path == "/api/v1/dead-letters/a%2Fb"

    def test_show_of_an_unknown_dead_letter_fails(self, api, capsys):
        api.refuse(404, "there is no dead letter x")
        assert dead_letters.main(["show", "x"]) == 1
        assert "there is no dead letter x" in capsys.readouterr().err

    def test_replay_reports_the_result_for_each_dead_letter(self, api, capsys):
        def respond(asked: Asked) -> ApiResponse:
            if "l2" in asked.path:
                return ApiResponse(404, "Not Found", b'{"detail": "there is no dead letter l2"}')
            return ApiResponse(202, "Accepted", b'{"data": []}')

        api.respond = respond
        assert dead_letters.main(["replay", "l1", "l2", "l3"]) == 1
        out, err = capsys.readouterr()
        assert out == "l1: replayed\nl3: replayed\n"
        assert "error: l2: POST /api/v1/dead-letters/l2/replay: 404 Not Found: there is no dead letter l2" in err

    def test_replay_all_covers_every_page_of_dead_letters(self, api, capsys, monkeypatch):
        monkeypatch.setattr(dead_letters, "_PAGE", 2)
        letters = [LETTER | {"_id": f"l{number}"} for number in range(5)]

        def respond(asked: Asked) -> ApiResponse:
            if asked.method == "POST":
                return ApiResponse(202, "Accepted", b'{"data": []}')
            assert (asked.query["replayed"], asked.query["discarded"]) == ("false", "false")
            start, limit = asked.query.get("start", 0), asked.query["limit"]
            assert isinstance(start, int)
            assert isinstance(limit, int)
            more = {"next": start + limit} if start + limit < len(letters) else {}
            return ApiResponse(200, "OK", json.dumps({"data": letters[start : start + limit]} | more).encode())

        api.respond = respond
        assert dead_letters.main(["replay", "--all", "--json"]) == 0
        assert json.loads(capsys.readouterr().out) == [{"id": f"l{number}", "error": ""} for number in range(5)]

    @pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "windows-1252"])
    def test_replay_sends_a_replacement_body_from_a_file(self, api, tmp_path, encoding):
        repaired = tmp_path / "repaired.json"
        repaired.write_text('{"component": "é"}', encoding)
        api.answer([])
        assert dead_letters.main(["replay", "l1", "--body", str(repaired)]) == 0
        assert json.loads(api.asked[0].body or b"") == {"body": '{"component": "é"}'}

    def test_replay_with_a_missing_file_sends_nothing(self, api, capsys):
        assert (dead_letters.main(["replay", "l1", "--body", "/nowhere"]), api.asked) == (2, [])
        assert "--body: '/nowhere' cannot be read (No such file or directory)" in capsys.readouterr().err

    def test_discard_posts_each_dead_letter_with_the_comment(self, api, capsys):
        api.answer([])
        assert dead_letters.main(["discard", "l1", "l2", "--comment", "tests"]) == 0
        assert capsys.readouterr().out == "l1: discarded\nl2: discarded\n"
        assert [asked.path for asked in api.asked] == [f"/api/v1/dead-letters/l{n}/discard" for n in (1, 2)]
        assert json.loads(api.asked[0].body or b"") == {"comment": "tests"}

    @pytest.mark.parametrize(
        "argv",
        [
            ["replay"],
            ["replay", "--all", "l1"],
            ["replay", "--all", "--body", "/dev/null"],
            ["replay", "a", "b", "--body", "/dev/null"],
            ["discard"],
            [],
            ["show"],
        ],
    )
    def test_invalid_replay_arguments_exit_with_2(self, argv):
        with pytest.raises(SystemExit) as caught:
            dead_letters.main(argv)
        assert caught.value.code == 2
