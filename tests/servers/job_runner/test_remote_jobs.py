"""The runner with mocks of AWX and Rundeck, and with a webhook."""

from contextlib import closing

import pytest

from canopsis.engines.job_runner import job_thread
from tests.support.job_services import Awx, Rundeck, Webhook
from tests.support.receiver import Receiver
from tests.support.servers import eventually
from tests.support.services import ScriptedResponse, serving


@pytest.fixture(params=[Awx, Rundeck])
def running(request, site):
    """A service with one running job, whose masked output is already stored."""
    with serving(request.param()) as service:
        site.add_remote_job(service)
        site.request_job()
        site.wait(0)
        eventually(lambda: site.last_run().step.output == "working with ********\n")
        yield service


def test_the_next_runner_resumes_a_remote_job(site, running):
    site.runner.close()
    running.status, running.script = running.success, [ScriptedResponse(503)]
    site.start_runner()
    site.wait(120)
    site.finish_jobs()
    assert (site.last_run().state, len(running.launches)) == ("succeeded", 1)


def test_cancelling_stops_the_remote_job(site, running):
    site.cancel(site.last_run().id)
    site.finish_jobs()
    assert site.last_run().state == "cancelled"
    assert running.status in ("canceled", "aborted")


def test_a_remote_failure_fails_the_run(site, running):
    running.status = "failed"
    site.finish_jobs()
    assert site.last_run().state == "failed"


def test_a_cancellation_that_is_never_confirmed_ends_as_unknown(site, running, monkeypatch):
    monkeypatch.setattr(job_thread, "CANCEL_SECONDS", 0.2)
    running.script = [ScriptedResponse(503)] * 10_000
    site.cancel(site.last_run().id)
    site.finish_jobs()
    assert (site.last_run().state, site.last_run().step.output) == ("unknown", "working with ********\n")


def test_rundeck_gets_a_filter_without_wildcards_and_aborts_an_overdue_job(site):
    with serving(Rundeck()) as rundeck:
        site.add_remote_job(rundeck, timeout="1s", variables={"check": "{{ resource }}"})
        step = site.run_job("web.1/disk")
    assert rundeck.launches == [{"filter": "name: web[.]1", "options": {"check": "disk"}}]
    assert (step.state, step.reason, step.url) == ("failed", "It timed out after 1s.", f"{rundeck.url}/execution")


@pytest.mark.parametrize(
    ("template", "host", "reason"),
    [
        ({"asks_limit": False}, "web", "Prompt on launch for its Limit"),
        ({"asks_variables": False}, "web", "Prompt on launch for its Variables"),
        ({}, "db", "is a group"),
        ({}, "mail", "is not in the inventory. Add it in AWX"),
        ({}, "DB", "is a group"),
        ({"slices": 3}, "web", "set its Job Slicing to 1"),
        ({"survey": [{"variable": "ticket", "type": "text", "required": True}]}, "web", "survey requires ticket"),
    ],
)
def test_an_awx_template_is_not_launched_unless_it_would_run_as_requested(site, template, host, reason):
    with serving(Awx()) as awx:
        vars(awx).update(template)
        site.add_remote_job(awx, variables={"check": "{{ resource }}"})
        assert reason in site.run_job(f"{host}/disk").reason
    assert awx.launches == []


def test_an_automation_platform_job_that_touched_no_host_fails(site):
    with serving(Awx(status="successful")) as awx:
        awx.prefix, awx.touches_host = "/api/controller/v2/", False
        awx.url += awx.prefix
        site.add_remote_job(awx, variables={"check": "{{ resource }}"})
        assert "No task ran" in site.run_job().reason
    assert awx.launches == [{"limit": "web", "extra_vars": {"check": "disk"}}]


@pytest.mark.parametrize(
    ("kind", "status", "state"),
    [
        (Rundeck, 409, "failed"),
        (Rundeck, 500, "unknown"),
        (Rundeck, 200, "unknown"),
        (Webhook, 500, "failed"),
        (Webhook, 504, "unknown"),
    ],
)
def test_an_unconfirmed_launch_is_not_repeated(site, kind, status, state):
    with serving(kind()) as service:
        take = service.take
        service.take = lambda request: ScriptedResponse(status) if request.method == "POST" else take(request)
        site.add_remote_job(service)
        assert site.run_job().state == state
    assert service.launches == []


def test_a_lost_response_is_unknown_and_a_rejected_connection_is_a_failure(site):
    with closing(Receiver(statuses=[0])) as receiver:
        site.save("job", "fix", runner="webhook", settings={"url": receiver.url, "timeout": 1})
        assert site.run_job().state == "unknown"
    assert site.run_job("web/load").state == "failed"


def test_a_launch_is_not_repeated_when_a_keep_alive_server_closes_the_connection(site):
    received = []

    def read_and_close(request):
        received.append(request.rfile.read(int(request.headers["Content-Length"])))
        request.close_connection = True

    with closing(Receiver(keeps_alive=True)) as receiver:
        site.save("job", "fix", runner="webhook", settings={"url": receiver.url})
        assert site.run_job().state == "succeeded"
        receiver.take = read_and_close
        assert (site.run_job("web/load").state, len(received)) == ("unknown", 1)


def test_a_launch_follows_no_redirect(site):
    with serving(Webhook(script=[ScriptedResponse(307, headers={"Location": "/moved"})])) as webhook:
        site.add_remote_job(webhook)
        assert (site.run_job().state, webhook.launches) == ("failed", [])


def test_a_local_rundeck_job_gets_no_node_filter_and_its_options_as_strings(site):
    with serving(Rundeck(status="succeeded")) as rundeck:
        rundeck.definition = "- sequence: {commands: [{exec: uptime}]}"
        site.add_remote_job(rundeck)
        assert site.run_job().state == "succeeded"
        assert "filter" not in rundeck.launches[0]
        site.add_remote_job(rundeck, variables={"days": 30, "reboot": False, "checks": ["{{ resource }}", "io"]})
        site.run_job("web/load")
    assert rundeck.launches[1] == {"options": {"days": "30", "reboot": "false", "checks": "load,io"}}


def test_a_rundeck_token_that_may_only_run_the_job_runs_it_on_the_host(site):
    with serving(Rundeck(status="succeeded")) as rundeck:
        rundeck.shows_job = False
        site.add_remote_job(rundeck)
        assert site.run_job().state == "succeeded"
    assert rundeck.launches[0]["filter"] == "name: web"


def test_a_rundeck_job_with_an_unreadable_definition_is_not_launched(site):
    with serving(Rundeck(status="succeeded")) as rundeck:
        rundeck.definition = "<html>Please log in</html>"
        site.add_remote_job(rundeck)
        assert "not the definition" in site.run_job().reason
    assert rundeck.launches == []


def test_a_rundeck_token_that_cannot_list_nodes_runs_by_the_exact_name(site):
    with serving(Rundeck(status="succeeded")) as rundeck:
        rundeck.lists_nodes = False
        site.add_remote_job(rundeck)
        site.run_job("mail/disk")
    assert rundeck.launches[0]["filter"] == "name: mail"


def test_a_rundeck_job_has_the_result_of_its_retry(site):
    with serving(Rundeck(status="succeeded")) as rundeck:
        rundeck.retries = True
        site.add_remote_job(rundeck)
        step = site.run_job()
    assert (step.state, step.remote_id) == ("succeeded", "2")


@pytest.mark.parametrize(("kind", "field", "value"), [(Awx, "limit", "web"), (Rundeck, "filter", "name: web")])
def test_a_remote_job_finds_its_host_by_address(site, kind, field, value):
    with serving(kind(status=kind.success)) as service:
        site.add_remote_job(service)
        site.run_job("192.0.2.7/disk")
    assert [launch[field] for launch in service.launches] == [value]


def test_the_address_of_a_rundeck_node_may_have_a_user(site):
    with serving(Rundeck(status="succeeded")) as rundeck:
        rundeck.hostname = "deploy@192.0.2.7"
        site.add_remote_job(rundeck)
        site.run_job("192.0.2.7/disk")
    assert [launch["filter"] for launch in rundeck.launches] == ["name: web"]


def test_a_short_name_does_not_fall_to_another_host_while_one_is_disabled_in_awx(site):
    with serving(Awx(status="successful")) as awx:
        site.add_remote_job(awx)
        step = site.run_job("app/disk")
    assert (awx.launches, "app.disabled or app.test" in step.reason) == ([], True)


def test_an_awx_survey_gets_its_types_and_defaults_without_a_prompt_for_variables(site):
    with serving(Awx(status="successful")) as awx:
        awx.asks_variables = False
        awx.survey = [
            {"variable": "level", "type": "integer", "required": True},
            {"variable": "zones", "type": "multiselect", "required": True, "default": "a\nb"},
        ]
        site.add_remote_job(awx, variables={"level": "{{ state }}"})
        assert site.run_job().state == "succeeded"
    assert awx.launches[0]["extra_vars"] == {"level": 2, "zones": ["a", "b"]}


def test_an_awx_job_that_skipped_a_play_fails_unless_that_is_allowed(site):
    with serving(Awx(status="successful")) as awx:
        awx.output = "PLAY [Drain]\r\nskipping: no hosts matched\r\n"
        site.add_remote_job(awx)
        assert site.run_job().state == "succeeded"
        site.save("job", "fix", runner="awx", settings=awx.settings() | {"skip_other_plays": False})
        assert "skipped a play" in site.run_job("web/load").reason


@pytest.mark.parametrize(("first", "second"), [("web", "WEB.example.org"), ("web.example.org", "WEB")])
def test_two_spellings_of_a_host_share_its_limit_of_automatic_runs(site, first, second):
    with serving(Webhook()) as webhook:
        site.add_remote_job(webhook)
        site.add_automatic_runbook(after="0s")
        site.wait(10)
        for host in (first, second):
            site.check(2, f"{host}/disk")
            site.wait(10)
            site.finish_jobs()
    assert [launch["host"] for launch in webhook.launches] == [first]
