"""Runs the linters and formatters on the checkout."""

import pytest

from tests.support.checkout import files, run, run_unless_passed_before, shell_files
from tests.support.servers import locate

# Every other file is an input, so a new folder is one by default. requirements/dev.txt pins the linter itself.
NOT_READ_BY_ANSIBLE_LINT = ("benchmarks/", "canopsis/", "docs/", "tests/")
ROOT_PAGES = ("README.md", "CONTRIBUTING.md", "SECURITY.md")


@pytest.mark.parametrize("arguments", [("check", "."), ("format", "--check", ".")], ids=["check", "format"])
def test_python_code_passes_ruff_lint_and_format_checks(arguments):
    run("ruff", *arguments)


def test_console_code_passes_biome():
    run(str(locate("biome", "bin/biome")), "ci", "--error-on-warnings")


def test_shell_scripts_pass_shellcheck():
    run("shellcheck", "--external-sources", "--shell=bash", *shell_files())


def test_yaml_files_pass_yamllint():
    run("yamllint", "--strict", *files("*.yml", "*.yaml"))


def test_github_workflows_pass_actionlint():
    run(str(locate("actionlint", "bin/actionlint")), *files(".github/workflows/*.yml"))


@pytest.mark.full
def test_roles_and_playbooks_pass_ansible_lint(request):
    """It also checks the syntax of each playbook. `all` adds the scenarios of molecule/, which take as long again."""
    command = ("ansible-lint", "--offline", "--profile", "production", "--strict")
    if request.config.option.all:
        run(*command)
    else:
        inputs = [name for name in files() if not name.startswith(NOT_READ_BY_ANSIBLE_LINT) and name not in ROOT_PAGES]
        run_unless_passed_before((*command, "site.yml", "playbooks", "roles", "plugins", "inventories"), inputs)
