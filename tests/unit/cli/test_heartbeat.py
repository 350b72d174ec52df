"""``canopsis heartbeat``."""

import pytest

from canopsis.cli.heartbeat import main
from tests.support.servers import eventually


def test_heartbeat_without_a_job_is_sent_silently(api, capfd):
    api.answer([], 202)
    assert main(["backup", "--state", "warning", "--message", "skipped 3"]) == 0
    [asked] = api.asked
    assert (asked.path, asked.query, asked.body) == ("/api/v1/heartbeats/backup", {"state": "warning"}, b"skipped 3")
    assert tuple(capfd.readouterr()) == ("", "")


@pytest.mark.parametrize(
    ("job", "code", "expected_text"),
    [
        (["true", "--password=secret"], 0, b"true ran for"),
        (["sh", "-c", "exit 23"], 23, b"sh failed after"),
        (["sh", "-c", "kill -9 $$"], 137, b"sh failed after"),
        (["/no/such/job"], 127, b"cannot run /no/such/job"),
        (["/"], 126, b"cannot run /"),
    ],
)
def test_the_exit_code_of_the_job_is_reported_and_kept(api, job, code, expected_text):
    api.answer([], 202)
    assert main(["backup", "--retry-for", "1", "--", *job]) == code
    [asked] = api.asked
    assert asked.query.get("exit", 0) == code
    assert asked.body.startswith(expected_text)
    assert b"secret" not in asked.body


@pytest.mark.parametrize(("own", "code"), [(0, 1), (23, 23)])
def test_rejected_heartbeat_is_reported_without_hiding_a_job_failure(api, capfd, own, code):
    api.refuse(404, "there is no heartbeat backup")
    assert main(["backup", "--", "sh", "-c", f"exit {own}"]) == code
    assert "there is no heartbeat backup" in capfd.readouterr().err


def test_the_job_runs_with_its_own_output_although_the_client_is_not_set_up(prefix, capfd):
    prefix.etc("client.conf").unlink()
    assert main(["backup", "--", "echo", "saved"]) == 1
    out, err = capfd.readouterr()
    assert (out, "client.conf" in err) == ("saved\n", True)


FAILING_JOB = ["sh", "-c", "seq 5000 >&2; echo 'disk is full' >&2; exit 3"]


def test_a_failed_job_is_reported_with_its_last_errors_and_keeps_its_own_stderr(api, capfd):
    api.answer([], 202)
    assert main(["backup", "--stderr", "--", *FAILING_JOB]) == 3
    output, *more = api.asked[0].body.decode().splitlines()
    assert output.endswith(": disk is full")
    assert more[-2:] == ["5000", "disk is full"]
    assert len(capfd.readouterr().err.splitlines()) == 5001


@pytest.mark.parametrize("argv", [["--", *FAILING_JOB], ["--stderr", "--", "sh", "-c", "echo 'disk is full' >&2"]])
def test_errors_are_reported_only_on_request_and_for_a_failed_job(api, argv):
    api.answer([], 202)
    main(["backup", *argv])
    assert b"disk is full" not in api.asked[0].body


def test_reported_errors_have_no_credentials(api):
    api.answer([], 202)
    main(["backup", "--stderr", "--", "sh", "-c", "echo 'cannot reach postgres://app:s3cret@db1/shop' >&2; exit 1"])
    assert api.asked[0].body.endswith(b"cannot reach postgres://***@db1/shop")


@pytest.mark.parametrize("options", [[], ["--stderr"]])
def test_a_program_that_the_job_leaves_running_neither_delays_the_report_nor_dies(api, tmp_path, options):
    api.answer([], 202)
    reported, alive = tmp_path / "reported", tmp_path / "alive"
    program = f"until [ -e {reported} ]; do echo busy >&2; sleep 0.02; done; echo later >&2; touch {alive}"
    assert main(["backup", *options, "--", "sh", "-c", f"({program}) & exit 4"]) == 4
    reported.touch()
    eventually(alive.exists)
