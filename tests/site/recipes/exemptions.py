"""The commands of the manual that ``test_recipes.py`` does not run. It runs every other one."""

from dataclasses import dataclass

from tests.site.recipes.steps import Command


@dataclass(frozen=True)
class Exemption:
    """Exempts the first command of a page that begins with ``start``, or ``count`` commands from there on.

    ``reason`` is a ``RunAsPrinted``, a ``RunWithOtherArguments``, or a sentence that says why no test runs them.
    """

    start: str
    reason: object
    count: int = 1


@dataclass(frozen=True)
class RunAsPrinted:
    """The test file reads the commands from the page. ``evidence`` is the code that does so."""

    file: str
    evidence: str


@dataclass(frozen=True)
class RunWithOtherArguments:
    """The test file runs the same script or playbook with its own hosts and folders. ``evidence`` is that code."""

    file: str
    evidence: str


def _scenario(name: str, evidence: str) -> RunWithOtherArguments:
    return RunWithOtherArguments(f"molecule/{name}/tests/test_{name}.py", evidence)


_BUILD = RunWithOtherArguments("tests/site/local_site.py", 'CHECKOUT / "build-install.sh"')
_BUNDLE = RunWithOtherArguments("tests/site/test_packages.py", '"bundle", "--output"')
_PRODUCTION = RunAsPrinted("molecule/production/tests/test_production.py", "commands = read_readme_commands()")
_FIRST_DEPLOYMENT = _scenario("production", "commands = read_readme_commands()")
_SITE = _scenario("rejoin", 'plays.succeed("site.yml")')
_HEALTH = _scenario("upgrade", '"playbooks/health.yml"')
_BACKUP = RunWithOtherArguments("molecule/backup/tests/backups.py", '"playbooks/backup.yml"')
_RESTORE = RunWithOtherArguments("molecule/backup/tests/backups.py", '"playbooks/restore.yml"')
_LOCAL_RESTORE = RunWithOtherArguments("tests/servers/ops/test_backup_commands.py", '"--replace", "--until"')
_ROTATE = _scenario("rotate", '"playbooks/rotate-secrets.yml"')
_UPGRADE = _scenario("upgrade", '"playbooks/upgrade.yml", "playbooks/upgrade-system.yml"')
_DOCTOR_FILE = "molecule/doctor/tests/test_doctor_hosts.py"
_COLLECTION_FILE = "molecule/collection/tests/test_collection.py"
_TOOLS_FILE = "tests/servers/api/test_real_tools.py"

_NEEDS_SSH = "It needs SSH logins between hosts. The Molecule scenarios install their own keys, and do not run it."
_NEEDS_SELINUX = "It changes the firewalld or SELinux of a Red Hat host. The test hosts are containers with neither."

EXEMPTIONS = {
    "README.md": [
        Exemption("./build-install.sh", _BUILD),
        Exemption("./run-tests.sh", RunWithOtherArguments(".ci/run", "./run-tests.sh")),
        Exemption("python3.15 -m venv", _PRODUCTION, count=4),
    ],
    "docs/api.md": [
        Exemption(
            "openapi-python-client",
            RunAsPrinted("tests/servers/clients/test_generated_clients.py", 'blocks("api.md", "sh")'),
            count=2,
        ),
    ],
    "docs/backup.md": [
        Exemption("canopsis-deploy backup", _BACKUP),
        Exemption("canopsis restore", _LOCAL_RESTORE, count=2),
        Exemption("canopsis-deploy restore", _RESTORE, count=2),
        Exemption("canopsis restore", _LOCAL_RESTORE),
    ],
    "docs/configuration-as-code.md": [
        Exemption(
            "canopsis-deploy site --tags",
            RunWithOtherArguments("tests/servers/api/test_config.py", "webserver_config_files"),
            count=2,
        ),
    ],
    "docs/connect/nagios.md": [
        Exemption("send_nrdp.sh", "The script comes with Nagios' NRDP, which the tests do not install."),
        Exemption("#!/bin/sh", RunAsPrinted(_TOOLS_FILE, 'pasted("nagios#With a notification command"')),
        Exemption("#!/bin/sh", RunAsPrinted(_TOOLS_FILE, 'pasted("nagios#Checkmk"')),
    ],
    "docs/connect/other-tools.md": [
        Exemption("SEND_OPSGENIE", RunAsPrinted(_TOOLS_FILE, 'pasted("other-tools#Netdata"'), count=4),
    ],
    "docs/console.md": [
        Exemption("canopsis demo", RunWithOtherArguments("tests/console/test_demo.py", 'canopsis("demo"'), count=2),
    ],
    "docs/deployment.md": [
        Exemption(
            "canopsis-deploy preflight",
            RunWithOtherArguments("molecule/preflight/tests/test_gates.py", '"playbooks/preflight.yml"'),
        ),
        Exemption("canopsis-deploy site", _SITE),
        Exemption("canopsis-deploy remove-host", _scenario("remove", '"playbooks/remove-host.yml"')),
        Exemption("canopsis-deploy site", _SITE),
        Exemption("pip install", RunWithOtherArguments(_COLLECTION_FILE, '"collection", "--output"'), count=2),
        Exemption("ansible-galaxy", RunAsPrinted(_COLLECTION_FILE, 'blocks(PAGE, "sh")'), count=4),
    ],
    "docs/extending.md": [
        Exemption("cp our_canopsis", RunWithOtherArguments("tests/site/test_packages.py", '"etc/packages"'), count=2),
    ],
    "docs/health.md": [
        Exemption("canopsis doctor", RunWithOtherArguments("tests/site/test_doctor.py", "finds_a_stopped_service")),
        Exemption("canopsis-deploy health", _HEALTH),
        Exemption("canopsis-deploy doctor", RunWithOtherArguments(_DOCTOR_FILE, '"playbooks/doctor.yml"')),
        Exemption("canopsis-deploy support", RunWithOtherArguments(_DOCTOR_FILE, '"playbooks/support-bundle.yml"')),
    ],
    "docs/host-failure.md": [
        Exemption(
            "canopsis-deploy recover", _scenario("rejoin", '{"rabbitmq_lost": ["rabbit@site2", "rabbit@site3"]}')
        ),
        Exemption("canopsis-deploy site", _SITE),
        Exemption("canopsis-deploy health", _HEALTH),
        Exemption("canopsis-deploy restore", _RESTORE),
        Exemption("ssh-keygen", _NEEDS_SSH, count=2),
        Exemption("canopsis-deploy site", _SITE),
    ],
    "docs/install.md": [
        Exemption("./build-install.sh", _BUILD),
        Exemption("hypcontrol", RunWithOtherArguments("tests/site/test_site_commands.py", '"hypcontrol"'), count=2),
        Exemption("canopsis-deploy site", _SITE),
        Exemption("CANOPSIS_PREFIX=~/site2", _BUILD),
        Exemption("podman build", RunWithOtherArguments("tests/site/test_image.py", 'podman("build"'), count=4),
        Exemption("./build-install.sh bundle", _BUNDLE),
        Exemption("./build-install.sh --from", RunWithOtherArguments("tests/site/building.py", '"--from"')),
        Exemption("./build-install.sh remove", RunWithOtherArguments("tests/site/local_site.py", '"remove", "--yes"')),
        Exemption("canopsis-deploy uninstall", _scenario("change", '"playbooks/uninstall.yml"')),
        Exemption("canopsis-deploy upgrade", "It needs hosts with RabbitMQ from its makers' own package repository."),
        Exemption("firewall-cmd", _NEEDS_SELINUX, count=4),
    ],
    "docs/maintenance.md": [
        Exemption(
            start, RunAsPrinted("tests/servers/clients/test_ansible_modules.py", 'blocks("maintenance.md", "sh")')
        )
        for start in ("ansible-galaxy", "ansible-playbook")
    ],
    "docs/noise.md": [
        Exemption(
            "canopsis suggestions accept",
            RunWithOtherArguments("tests/console/test_demo_lifecycle.py", '"suggestions", "accept"'),
        ),
    ],
    "docs/production.md": [
        Exemption("ssh-keygen", _NEEDS_SSH, count=3),
        Exemption(
            "./build-install.sh install",
            _scenario("production", "./build-install.sh install --prefix ~/python python3.15"),
            count=2,
        ),
        Exemption("python3.15 -m venv", _FIRST_DEPLOYMENT, count=6),
        Exemption("canopsis-deploy health", _HEALTH),
        Exemption("canopsis-deploy backup", _BACKUP),
        Exemption("ssh root@canopsis1 /opt", _NEEDS_SSH),
        Exemption("archive=", _RESTORE, count=2),
        Exemption("ssh root@canopsis1 /opt", _NEEDS_SSH),
    ],
    "docs/prove.md": [Exemption("canopsis prove", RunWithOtherArguments("tests/site/test_prove.py", '"prove"'))],
    "docs/secrets.md": [Exemption("canopsis-deploy rotate-secrets", _ROTATE, count=5)],
    "docs/tutorial.md": [Exemption("./build-install.sh", _BUILD)],
    "docs/upgrade.md": [
        Exemption(
            "./build-install.sh upgrade",
            RunWithOtherArguments("tests/site/test_canopsis_only_update.py", 'site.install(checkout, "upgrade"'),
        ),
        Exemption("pip install", _UPGRADE, count=4),
        Exemption(
            "./build-install.sh upgrade --servers",
            RunWithOtherArguments("tests/site/test_server_move.py", '"upgrade", "--servers", "conda-forge"'),
        ),
        Exemption("canopsis-deploy upgrade", _scenario("move", "canopsis_servers=conda-forge")),
        Exemption("./build-install.sh bundle", _BUNDLE),
    ],
}


def assign_exemptions(steps, exemptions):
    """Return each step with the reason of its exemption, or with None if it is to be run."""
    reasons = [None] * len(steps)
    commands = [(index, step) for index, step in enumerate(steps) if isinstance(step, Command)]
    position = 0
    for exemption in exemptions:
        while position < len(commands) and not commands[position][1].text.startswith(exemption.start):
            position += 1
        exempted = commands[position : position + exemption.count]
        assert len(exempted) == exemption.count, f"the page has no command for {exemption}, or they are out of order"
        for index, _ in exempted:
            reasons[index] = exemption.reason
        position += exemption.count
    return list(zip(steps, reasons, strict=True))
