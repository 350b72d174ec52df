"""Runs the linters and formatters on the checkout."""

import time

import pytest

from tests.release.results import cache_result
from tests.release.run import build_result, find_jobs
from tests.release.units import ROLE_LINT
from tests.support.checkout import BIOME, files, run, shell_files
from tests.support.servers import locate


@pytest.mark.parametrize("arguments", [("check", "."), ("format", "--check", ".")], ids=["check", "format"])
def test_python_code_passes_ruff_lint_and_format_checks(arguments):
    run("ruff", *arguments)


def test_console_code_passes_biome():
    run(*BIOME, "ci", "--error-on-warnings")


@pytest.mark.main_path
def test_shell_scripts_pass_shellcheck():
    run("shellcheck", "--external-sources", "--shell=bash", *shell_files())


def test_yaml_files_pass_yamllint():
    run("yamllint", "--strict", *files("*.yml", "*.yaml"))


def test_github_workflows_pass_actionlint():
    run(str(locate("actionlint", "bin/actionlint")), *files(".github/workflows/*.yml"))


@pytest.mark.full
@pytest.mark.main_path
def test_roles_and_playbooks_pass_ansible_lint():
    """It takes minutes, so it runs only if it has not passed on the same files."""
    [job] = find_jobs([ROLE_LINT])
    if job.is_current:
        return
    began = time.monotonic()
    run(*ROLE_LINT.command)
    if result := build_result(job, passed=True, seconds=round(time.monotonic() - began)):
        cache_result(ROLE_LINT.name, result)
