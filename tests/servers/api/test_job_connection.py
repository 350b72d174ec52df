"""The connection test of a saved job, against mocks of AWX and Rundeck."""

import pytest

from tests.support.job_services import Awx, Rundeck, Webhook
from tests.support.services import serving

JOB = "/api/v1/jobs/connection-test"


@pytest.fixture
def check(web):
    def save_and_check(service, role="admin", **settings):
        with serving(service):
            variables = {"name": "nginx", "days": 30, "reboot": False}
            job = {"runner": service.kind, "settings": service.settings() | settings, "variables": variables}
            assert web.call("PUT", JOB, "admin", job).status == 201
            response = web.call("POST", f"{JOB}/check", role)
        assert service.launches == []
        return response

    yield save_and_check
    web.call("DELETE", JOB, "admin")


@pytest.mark.parametrize("service", [Awx, Rundeck])
def test_the_check_uses_the_stored_token_and_launches_nothing(check, service):
    assert check(service()).json["data"] == [{"works": True, "error": ""}]


@pytest.mark.parametrize(("service", "settings"), [(Awx, {"template": 8}), (Rundeck, {"job": "c-d"})])
def test_the_check_fails_if_the_service_has_no_such_job(check, service, settings):
    [result] = check(service(), **settings).json["data"]
    assert (result["works"], result["error"][:3]) == (False, "404")


@pytest.mark.parametrize("prompt", ["limit", "variables"])
def test_the_check_names_the_prompt_that_an_awx_template_lacks(check, prompt):
    awx = Awx()
    setattr(awx, f"asks_{prompt}", False)
    assert f"Prompt on launch for its {prompt.title()}" in check(awx).json["data"][0]["error"]


def test_a_webhook_cannot_be_checked_because_a_request_would_run_it(check):
    assert check(Webhook()).status == 409


def test_an_operator_may_not_check_a_job(check):
    assert check(Awx(), "operator").status == 403
