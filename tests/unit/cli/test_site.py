"""Commands about the site itself: config, status, engine, migrate, user."""

import json
import re
from typing import Any

import pytest

from canopsis.cli import config, engine, migrate, status
from canopsis.cli.status import render
from canopsis.engines.registry import registry
from canopsis.errors import SiteError, StoreError
from canopsis.ops import rabbitmqctl
from canopsis.ops.config_files import explain, reference
from canopsis.ops.config_files.model import FILES
from canopsis.ops.host import services
from canopsis.ops.host.services import ProgramState
from canopsis.runtime import process
from canopsis.store import expiry, migrations
from tests.support.checkout import ROOT
from tests.support.ops_scratch import SECRETS, change, write

KEY = "k" * 20


class TestConfig:
    def test_config_check_accepts_a_valid_configuration(self, prefix, capsys):
        assert prefix.path.is_dir()
        assert config.main(["check"]) == 0
        assert capsys.readouterr().out == "the configuration is valid\n"

    def test_config_check_reports_every_problem(self, prefix, capsys):
        change(prefix, "amqp.conf", "virtual_host", "virtualhost")
        change(prefix, "amqp2engines.conf", "next = eventstore", "next = event_filter")
        assert config.main(["check"]) == 2
        err = capsys.readouterr().err
        assert "etc/amqp.conf [master] virtualhost: unknown key" in err
        assert "events go in a circle: event_filter -> alarm -> event_filter" in err

    def test_config_check_can_print_json(self, prefix, capsys):
        assert config.main(["check", "--json"]) == 0
        assert json.loads(capsys.readouterr().out) == {"good": True, "problems": []}
        change(prefix, "storage.conf", "events = 7d", "events = 7 months")
        assert config.main(["check", "--json"]) == 2
        printed = json.loads(capsys.readouterr().out)
        assert printed["good"] is False
        (problem,) = printed["problems"]
        assert (problem["file"], problem["section"], problem["key"]) == ("etc/storage.conf", "retention", "events")

    def test_config_check_accepts_every_registered_engine(self, prefix):
        write(prefix, "amqp2engines.conf", "".join(f"[engine:{name}]\n" for name in registry()))
        assert config.main(["check"]) == 0

    @pytest.mark.parametrize("argv", [["show"], ["show", "--json"]])
    def test_show_masks_secrets(self, prefix, capsys, argv):
        assert prefix.path.is_dir()
        assert config.main(argv) == 0
        out = capsys.readouterr().out
        assert not [secret for secret in SECRETS if secret in out]
        assert explain.MASK in out

    def test_config_show_prints_each_value_with_its_origin(self, prefix, capsys):
        prefix.etc("webserver.conf").unlink()
        config.main(["show"])
        lines = [line.split() for line in capsys.readouterr().out.splitlines()]
        assert ["amqp2engines.conf", "[chain]", "partitions", "4", "file"] in lines
        assert ["amqp.conf", "[master]", "heartbeat", "30s", "default"] in lines
        assert not any(line[0] == "webserver.conf" for line in lines)

    def test_config_show_can_be_limited_to_one_file(self, prefix, capsys):
        assert prefix.path.is_dir()
        config.main(["show", "client.conf", "--json"])
        shown = json.loads(capsys.readouterr().out)
        assert shown == {
            "client.conf": {
                "api": {
                    "url": {"value": "http://127.0.0.1:8082", "from": "file"},
                    "authkey": {"value": explain.MASK, "from": "file"},
                    "timeout": {"value": "30s", "from": "default"},
                    "ca_file": {"value": "", "from": "default"},
                }
            }
        }

    def test_config_show_suggests_a_match_for_an_unknown_file(self, prefix, capsys):
        assert prefix.path.is_dir()
        assert config.main(["show", "clients.conf"]) == 2
        assert "did you mean client.conf?" in capsys.readouterr().err

    def test_config_explain_shows_the_effective_value(self, prefix, capsys):
        assert prefix.path.is_dir()
        assert config.main(["explain", "resolve_delay"]) == 0
        assert capsys.readouterr().out.endswith("\n  here:    5m (from the file)\n")

    def test_config_explain_works_without_an_installation(self, monkeypatch, capsys):
        monkeypatch.delenv("CANOPSIS_PREFIX", raising=False)
        assert config.main(["explain", "partitions"]) == 0
        assert "here:" not in capsys.readouterr().out
        assert config.main(["explain"]) == 0
        out = capsys.readouterr().out
        assert all(entry.key.name in out for entry in explain.entries())

    def test_config_explain_can_print_json(self, capsys):
        config.main(["explain", "partitions", "--json"])
        (facts,) = json.loads(capsys.readouterr().out)
        assert facts["default"] == "8"

    def test_config_explain_suggests_a_match_for_an_unknown_key(self, capsys):
        assert config.main(["explain", "partition"]) == 2
        assert "did you mean partitions?" in capsys.readouterr().err

    def test_config_explain_prints_the_markdown_reference(self, capsys):
        assert config.main(["explain", "--markdown"]) == 0
        assert capsys.readouterr().out.strip() == reference.render_page().strip()

    @pytest.mark.parametrize("name", FILES)
    def test_config_sample_prints_an_example_of_each_file(self, capsys, name):
        assert config.main(["sample", name]) == 0
        text = capsys.readouterr().out
        assert text.startswith(f"# etc/{name}: ")
        config.main(["sample", name, "--json"])
        assert json.loads(capsys.readouterr().out) == {"file": name, "content": explain.sample(FILES[name])}


def state(program: str, name: str = "RUNNING") -> ProgramState:
    return ProgramState(program, name, f"{program} is {name}", name == "RUNNING", 5)


SITE: dict[str, Any] = {
    "version": "1.0",
    "servers": [{"name": "mongodb", "hosts": ["127.0.0.1:1"], "version": "6.0.5", "reachable": True, "error": ""}],
    "engines": [
        {
            "_id": f"instance:{name}:h:1",
            "process": name,
            "alive": True,
            "age": 1,
            "partitions": held,
            "state": "working",
        }
        for name, held in (("cleaner", []), ("worker", [0, 1, 2, 3]))
    ],
    "partitions": [{"process": "worker", "partition": number, "holder": "x"} for number in range(4)],
    "queues": [
        {"name": "Engine_cleaner_events", "messages": 0, "exists": True},
        {"name": "Engine_event_filter.00", "messages": 12, "exists": True},
    ],
}
PROGRAMS = [state(name) for name in ("collectd", "engine-worker", "mongodb", "rabbitmq-server", "webserver")]


@pytest.fixture
def programs(prefix, monkeypatch):
    program_states = list(PROGRAMS)
    assert prefix.path.is_dir()
    monkeypatch.setattr(services, "status", lambda _prefix: program_states)
    monkeypatch.setattr(rabbitmqctl, "cluster_status", lambda _prefix, **_options: {"partitions": {}})
    return program_states


class TestStatus:
    @pytest.mark.usefixtures("programs")
    def test_status_lists_the_sources(self, api, capsys):
        api.answer([SITE])
        outcomes = [{"outcome": "accepted", "count": 9}, {"outcome": "late", "count": 4}]
        api.sources = [{"name": "icinga/p1", "state": "losing", "last_sent": None, "outcomes": outcomes}]
        status.main([])
        assert "icinga/p1 LOSING FAILURES never 9 0 4" in " ".join(capsys.readouterr().out.split())

    def test_status_of_a_healthy_site_exits_with_0(self, api, programs, capsys):
        assert programs == PROGRAMS
        api.answer([SITE])
        assert status.main([]) == 0
        out = capsys.readouterr().out
        assert out.endswith("\n\nall is well\n")
        lines = [line.split() for line in out.splitlines()]
        assert ["mongodb", "RUNNING", "mongodb", "is", "RUNNING"] in lines
        assert ["mongodb", "answers", "6.0.5", "127.0.0.1:1"] in lines
        assert ["worker:h:1", "alive", "4", "working"] in lines
        assert ["Engine_event_filter.00", "12"] in lines
        assert "Engine_cleaner_events" not in out

    def test_status_reports_a_failed_program_with_its_start_command(self, api, programs, capsys):
        api.answer([SITE])
        programs[2] = state("mongodb", "FATAL")
        assert status.main([]) == 1
        assert capsys.readouterr().out.endswith(
            "\n\nwhat is wrong:\n  mongodb: is FATAL (mongodb is FATAL); do: service mongodb start\n"
        )

    def test_status_reports_api_problems_and_sets_the_exit_code(self, api, programs, capsys):
        assert programs == PROGRAMS
        blocked = SITE["servers"][0] | {"blocked": "low on disk"}
        problem = {"severity": "down", "where": "queue q", "what": "does not exist", "todo": "restart it"}
        api.answer([SITE | {"problems": [problem], "servers": [blocked]}])
        assert status.main([]) == 3
        out = capsys.readouterr().out
        assert out.endswith("\n\nthe site is down:\n  queue q: does not exist; restart it\n")
        assert ["mongodb", "BLOCKED", "6.0.5", "127.0.0.1:1"] in [line.split() for line in out.splitlines()]

    @pytest.mark.usefixtures("programs")
    @pytest.mark.parametrize("arguments", [[], ["--check-deliveries"]])
    def test_status_exits_with_1_while_notifications_fail(self, api, arguments, capsys):
        bounce = {"severity": "warning", "where": "mail to ann@example.org", "what": "550 no such user"}
        api.answer([SITE | {"problems": [bounce], "failing_destinations": 1}])
        assert status.main(arguments) == 1
        assert "notifications fail:\n  mail to ann@example.org: 550" in capsys.readouterr().out

    @pytest.mark.usefixtures("programs")
    def test_the_container_stays_healthy_while_notifications_fail(self, api, capsys):
        pattern = re.search(r"HEALTHCHECK .* grep '(.*)'", (ROOT / "Containerfile").read_text())[1]
        api.answer([SITE | {"healthy": True, "failing_destinations": 1}])
        status.main(["--json"])
        assert re.search(pattern, capsys.readouterr().out, re.MULTILINE)
        api.answer([SITE | {"healthy": True, "problems": [{"severity": "down", "where": "worker", "what": "ended"}]}])
        status.main(["--json"])
        assert not re.search(pattern, capsys.readouterr().out, re.MULTILINE)

    def test_status_of_a_starting_site_exits_with_1(self, api, programs, capsys):
        assert programs == PROGRAMS
        api.answer([SITE | {"problems": [{"severity": "starting", "where": "worker", "what": "no partitions yet"}]}])
        assert status.main([]) == 1
        assert capsys.readouterr().out.endswith("\n\nthe site is starting:\n  worker: no partitions yet\n")

    def test_status_shows_the_last_log_line_of_a_crashing_program(self, api, prefix, programs, capsys):
        log = prefix.path / "worker.log"
        log.write_text("first\nValueError: year -2\n")
        prefix.etc("engines").mkdir(exist_ok=True)
        prefix.etc("engines/worker.conf").write_text(f"[program:engine-worker]\ncommand=x\nstdout_logfile={log}\n")
        programs[1] = state("engine-worker", "BACKOFF")
        api.answer([SITE])
        assert status.main([]) == 1
        assert f"engine-worker: its log ends with: ValueError: year -2; see {log}" in capsys.readouterr().out

    def test_status_reports_one_unreachable_web_server_among_several(self, api, prefix, programs, monkeypatch):
        assert programs == PROGRAMS
        change(prefix, "client.conf", "url = http://127.0.0.1:8082", "url = http://h1:8082,http://h2:8082")
        monkeypatch.setattr(status.Api, "silent", lambda _self: {"http://h2:8082": "no API"})
        api.answer([SITE])
        assert [p.where for p in status.collect_report(prefix).problems] == ["web server http://h2:8082"]

    def test_status_includes_queue_details_and_errors_from_rabbitmqctl(self, api, prefix, programs, monkeypatch):
        assert programs == PROGRAMS
        api.answer([SITE])
        queues = [{"name": "q", "messages": 46, "messages_ready": 0, "messages_unacknowledged": 0}]
        monkeypatch.setattr(status, "list_queues", lambda _prefix: queues)
        assert [p.where for p in status.collect_report(prefix).problems] == ["queue q"]

        def refuse(_prefix: object) -> list[dict[str, Any]]:
            raise SiteError("rabbitmqctl does not answer")

        monkeypatch.setattr(status, "list_queues", refuse)
        assert [p.text() for p in status.collect_report(prefix).problems] == [
            "rabbitmq-server: rabbitmqctl does not answer"
        ]

    def test_status_does_not_start_rabbitmqctl_if_the_metrics_show_no_fault(self, api, prefix, programs, monkeypatch):
        assert programs == PROGRAMS
        api.answer([SITE])
        monkeypatch.setattr(status.broker_cluster.files, "amqp_hosts", lambda _prefix: [("127.0.0.1", 5672)])
        monkeypatch.setattr(status.broker_metrics, "may_have_stuck_messages", lambda _prefix: False)
        monkeypatch.setattr(status, "list_queues", lambda _prefix: pytest.fail("rabbitmqctl was started"))
        assert status.collect_report(prefix).problems == []

    def test_status_exits_with_3_when_the_api_is_unavailable(self, api, programs, capsys):
        assert programs == PROGRAMS
        api.refuse(503, "the database does not answer now")
        assert status.main(["--json"]) == 3
        printed = json.loads(capsys.readouterr().out)
        assert printed["healthy"] is False
        assert printed["api"] is None
        assert printed["problems"] == ["the API: GET /api/v1/status: 503 Refused: the database does not answer now"]
        assert [program["program"] for program in printed["programs"]] == [p.program for p in PROGRAMS]

    def test_status_skips_the_api_without_a_client_config(self, api, prefix, programs):
        assert programs == PROGRAMS
        prefix.etc("client.conf").unlink()
        assert status.main([]) == 0
        assert api.asked == []

    def test_unknown_queue_depth_is_shown_as_a_question_mark(self):
        text = render(
            status.HealthReport(PROGRAMS, SITE | {"queues": [{"name": "q", "messages": None, "exists": None}]})
        )
        assert ["q", "?"] in [line.split() for line in text.splitlines()]


class TestEngine:
    def test_engine_run_passes_settings_and_engines_to_the_process(self, prefix, monkeypatch):
        assert prefix.path.is_dir()
        calls: list[Any] = []

        def run(*given: object) -> int:
            calls.append(given)
            return 0

        monkeypatch.setattr(process, "main", run)
        assert engine.main(["run", "worker", "--instance", "2"]) == 0
        settings, engines, broken = calls[0]
        assert (settings.process, settings.instance) == ("worker", 2)
        assert settings.chain.partitions == 4
        assert (engines, broken) == (registry(), {})

    def test_a_process_uses_the_outbound_proxy_of_the_host(self, prefix, monkeypatch):
        write(prefix, "proxy.conf", "[proxy]\nurl = http://127.0.0.1:3\n")
        proxies: list[Any] = []
        monkeypatch.setattr(engine, "set_site_proxy", proxies.append)
        monkeypatch.setattr(process, "main", lambda *_given: 0)
        assert engine.main(["run", "worker"]) == 0
        assert [proxy.url for proxy in proxies] == ["http://127.0.0.1:3"]

    def test_engine_run_rejects_an_unknown_process(self, prefix, capsys):
        assert prefix.path.is_dir()
        assert engine.main(["run", "workr"]) == 2
        err = capsys.readouterr().err
        assert "no engine has process=workr; processes: cleaner, worker; did you mean worker?" in err

    def test_engine_run_rejects_a_circular_chain(self, prefix, capsys):
        change(prefix, "amqp2engines.conf", "next = eventstore", "next = event_filter")
        assert engine.main(["run", "worker"]) == 2
        assert "amqp2engines.conf" in capsys.readouterr().err


class TestMigrate:
    @pytest.fixture(autouse=True)
    def no_retention_cuts(self, monkeypatch):
        monkeypatch.setattr(expiry, "pending_cuts", lambda _db, _retention: [])

    def test_migrate_prints_its_changes(self, database, monkeypatch, capsys):
        calls: list[Any] = []

        def ensure(db: object, retention: object, **_options: bool) -> list[str]:
            calls.append((db, retention))
            return ["collection alarms", "index alarms.x"]

        monkeypatch.setattr(migrations, "ensure", ensure)
        assert migrate.main([]) == 0
        assert capsys.readouterr().out == "collection alarms\nindex alarms.x\nchanged\n"
        assert calls[0][0] is database
        assert calls[0][1].events == 7 * 86400

    def test_migrate_reports_an_up_to_date_database_as_unchanged(self, database, monkeypatch, capsys):
        assert database == {}
        monkeypatch.setattr(migrations, "ensure", lambda _db, _retention, **_options: [])
        assert migrate.main([]) == 0
        assert capsys.readouterr().out == f"unchanged (version {migrations.VERSION})\n"
        assert migrate.main(["--json"]) == 0
        assert json.loads(capsys.readouterr().out) == {
            "changed": False,
            "version": migrations.VERSION,
            "pending": False,
            "changes": [],
            "older_engines": [],
            "retention_cuts": [],
        }

    def test_migrate_fails_when_the_database_is_unavailable(self, database, monkeypatch, capsys):
        assert database == {}

        def ensure(_db: object, _retention: object, **_options: bool) -> list[str]:
            raise StoreError("migrating: the database does not answer")

        monkeypatch.setattr(migrations, "ensure", ensure)
        assert migrate.main([]) == 1
        assert capsys.readouterr().err == "error: migrating: the database does not answer\n"
