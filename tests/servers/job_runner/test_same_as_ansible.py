"""A deployed job does what ansible-playbook does in the user's folder, or does not start."""

import getpass
import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from textwrap import indent

import pytest
from ansible.parsing.vault import VaultLib, VaultSecret

from canopsis.outbound import proxy
from tests.servers.job_runner.ansible_project import AnsibleProject
from tests.support.servers import eventually, free_port, listening

HOSTS = f"""
[all:vars]
ansible_connection=local
ansible_python_interpreter={sys.executable}
[balancers]
lb1
[web]
web1.example.org
web2
"""
PASSWORD = "open sesame"


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.delenv("ANSIBLE_CONFIG", raising=False)
    return AnsibleProject(tmp_path)


def record(text):
    return {"raw": "echo {{ inventory_hostname }} {{ line | quote }} >>{{ out }}/log", "vars": {"line": text}}


def play(hosts, *tasks, **fields):
    return {"hosts": hosts, "gather_facts": False, "tasks": tasks, **fields}


def encrypt(text):
    return VaultLib().encrypt(text, VaultSecret(PASSWORD.encode())).decode()


def install(project, *plays, hosts=HOSTS):
    """Write a playbook straight to the runner's folder."""
    project.folder = project.runner
    project.write({"inventory/hosts.ini": hosts, "playbooks/fix.yml": plays})


@pytest.mark.long
def test_variables_beside_the_inventory_and_plays_on_localhost_apply(project):
    restart = play("all", record("{{ days | default(7) }} {{ port | default(80) }}"))
    project.write(
        {
            "hosts.ini": HOSTS,
            "group_vars/web.yml": "days: 90",
            "host_vars/web2/main.yml": "port: 8080",
            "playbooks/fix.yml": [play("localhost", record("drain")), restart, play("127.0.0.1", record("enable"))],
        }
    )
    project.deploy(playbooks="playbooks")
    expected = project.run_by_hand("-i", "../hosts.ini", "--limit", "web2,localhost", folder="playbooks")
    assert project.results_of_job("web2") == expected == {"log": b"localhost drain\nweb2 90 8080\nlocalhost enable\n"}


@pytest.mark.long
def test_a_project_with_vault_roles_and_its_own_configuration_has_the_same_effect(project):
    inline = indent(encrypt('é "{{ 6*7 }}"\n'), "  ")
    project.write(
        {
            "ansible.cfg": "[defaults]\nroles_path=vendor\nvault_password_file=.password\n",
            ".password": PASSWORD,
            "inventories/motd": "hello",
            "inventories/prod/hosts.cfg": HOSTS,
            "inventories/prod/group_vars/web/vault.yml": encrypt("db_password: correct-horse"),
            "vendor/shop/defaults/main.yml": f"# é\nlicence: !vault |\n{inline}\ndays: 7\n",
            "vendor/shop/files/site/.htaccess": "no final newline",
            "vendor/shop/files/site/logo.png": b"\x89PNG\xff\r\n\n",
            "vendor/shop/files/site/empty": "",
            "vendor/shop/tasks/main.yml": [
                {"copy": {"src": "site/", "dest": "{{ out }}", "mode": "preserve"}},
                {"raw": "stat -c %a {{ out }}/logo.png >{{ out }}/mode"},
                record("{{ db_password }} {{ licence }} {{ days }} {{ lookup('file', inventory_dir ~ '/../motd') }}"),
            ],
            "fix.yml": [play("web", roles=["shop"])],
        }
    )
    inventory = "inventories/prod/hosts.cfg"
    assert "correct-horse" not in project.deploy("--diff", inventory=inventory)
    assert "changed=0" in project.deploy(inventory=inventory)
    assert project.results_of_job("WEB1") == project.run_by_hand("-i", inventory, "--limit", "web1.example.org")
    assert not (project.runner / "playbooks/.password").exists()


@pytest.mark.long
def test_encrypted_variables_need_their_password_when_they_are_deployed(project):
    project.write(
        {
            "hosts.ini": HOSTS,
            "password": PASSWORD,
            "group_vars/web": f"db_password: !vault |\n{indent(encrypt('correct-horse'), '  ')}",
            "playbooks/fix.yml": [play("all", record("{{ db_password }}"))],
        }
    )
    with pytest.raises(AssertionError, match=r"(?s)runner can be read.*cannot be decrypted"):
        project.deploy(playbooks="playbooks")
    project.deploy("--vault-password-file", project.folder / "password", playbooks="playbooks")
    assert project.run_job("web2").secrets == ["correct-horse"]
    assert project.take_results() == {"log": b"web2 correct-horse\n"}


@pytest.mark.long
@pytest.mark.parametrize(
    ("plays", "reason"),
    [
        ([play("balancers", record("drain"))], "would be skipped"),
        ([play("{{ target }}", record("drain"))], "would be skipped"),
        ([play("localhost", record("drain")), play("all", record("stop"))], "could also run on localhost"),
        ([play("web", vars_prompt=[{"name": "version"}])], "prompts for version"),
    ],
)
def test_a_playbook_that_would_run_in_part_or_on_another_host_does_not_start(project, plays, reason):
    install(project, play("web", record("restart")), *plays, hosts="localhost" + HOSTS)
    assert reason in project.run_job("web2", {"target": "localhost"}, skip_other_plays=False).reason
    assert project.take_results() == {}


@pytest.mark.long
@pytest.mark.parametrize(
    ("plays", "log"),
    [
        ([play("all", record("restart"))], b"web2 restart\n"),
        ([play("localhost", record("drain"))], b"localhost drain\n"),
        ([play("localhost", record("a")), play("all:!localhost", record("b"))], b"localhost a\nweb2 b\n"),
        ([play("all", {"group_by": {"key": "debian"}}), play("debian", record("apt")), play("suse")], b"web2 apt\n"),
    ],
)
def test_a_localhost_in_the_inventory_gets_only_the_plays_that_name_it(project, plays, log):
    install(project, *plays, hosts="localhost" + HOSTS)
    assert project.results_of_job("web2") == {"log": log}


@pytest.mark.long
def test_plays_for_other_hosts_are_skipped_as_with_a_limit(project):
    install(project, play("balancers", record("reload")), play("web", record("restart")))
    assert project.results_of_job("web2") == {"log": b"web2 restart\n"}


@pytest.mark.long
def test_a_job_fails_if_it_skipped_the_play_for_an_added_host(project):
    install(project, play("web", {"add_host": {"name": "lb1", "groups": "added"}}), play("added", record("drain")))
    assert "was skipped" in project.run_job("web2", skip_other_plays=False).reason
    assert project.take_results() == {}


@pytest.mark.long
def test_a_failed_play_on_localhost_stops_the_playbook(project):
    install(project, play("localhost", {"fail": {}}), play("web", record("restart")))
    assert (project.run_job("web2").state, project.take_results()) == ("failed", {})


@pytest.mark.long
def test_alarm_text_is_not_evaluated_while_the_hosts_of_plays_are_checked(project):
    install(project, play("{{ 'web' if text == '{' ~ '{ 6*7 }' ~ '}' else 'balancers' }}", record("{{ text }}")))
    assert project.results_of_job("web2", {"text": "{{ 6*7 }}"}, skip_other_plays=False) == {"log": b"web2 {{ 6*7 }}\n"}


def test_values_keep_their_types_and_a_host_is_found_by_its_address(project):
    install(project, play("all", record("{{ [days, reboot, texts] | to_json }}")))
    project.write({"inventory/host_vars/web2.yml": "{ansible_host: '127.0.0.{{ number }}', number: 7}"})
    variables = {"days": 30, "reboot": False, "texts": ["{{ 6*7 }}"]}
    assert project.results_of_job("127.0.0.7", variables) == {"log": b'web2 [30, false, ["{{ 6*7 }}"]]\n'}


@pytest.mark.long
def test_a_playbook_does_not_inherit_the_proxy_of_the_site(project, monkeypatch):
    settings = proxy.ProxySettings(f"http://127.0.0.1:{free_port()}")
    monkeypatch.setattr(proxy, "_site_proxy", settings)
    for name, value in settings.environment().items():
        monkeypatch.setenv(name, value)
    install(project, play("all", record("<{{ lookup('env', 'https_proxy') }}>")))
    assert project.results_of_job("web2") == {"log": b"web2 <>\n"}


def create_key(path: Path) -> Path:
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path], check=True)
    return path


@contextmanager
def running_sshd(folder: Path, key: Path):
    """Yield the port of an SSH server on loopback that accepts ``key``, and writes ``folder/log``."""
    folder.mkdir()
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)
    port = free_port()
    (folder / "config").write_text(
        f"ListenAddress 127.0.0.1:{port}\nHostKey {create_key(folder / 'key')}\nAuthorizedKeysFile {key}.pub\n"
        "AuthenticationMethods publickey\nStrictModes no\nPidFile none\nSubsystem sftp internal-sftp\n"
    )
    with subprocess.Popen(["/usr/sbin/sshd", "-D", "-f", folder / "config", "-E", folder / "log"]) as server:
        try:
            eventually(lambda: listening(port))
            yield port
        finally:
            server.terminate()


@pytest.mark.long
@pytest.mark.parametrize(
    ("place", "options"),
    [
        ("inventory", "-o ProxyJump=127.0.0.1:{port}"),
        ("ansible.cfg", '-o ProxyCommand="ssh $BY_HAND -W %h:%p -p {port} 127.0.0.1"'),
        ("ansible.cfg", "-F ssh.cfg"),
    ],
)
def test_a_host_is_reached_through_its_bastion_until_its_key_changes(project, tmp_path, monkeypatch, place, options):
    key = create_key(tmp_path / "key")
    with running_sshd(tmp_path / "bastion", key) as bastion_port, running_sshd(tmp_path / "web", key) as web_port:
        options = options.format(port=bastion_port)
        variables = {"ansible_python_interpreter": sys.executable, "ansible_remote_tmp": str(tmp_path / "remote")}
        config = "[ssh_connection]\nssh_args=-o ControlMaster=no\ntransfer_method=sftp\n"
        if place == "inventory":
            variables["ansible_ssh_common_args"] = options
        else:
            config += f"ssh_common_args={options}\n"
        ssh_config = f'Match exec "test %p = {web_port}"\nProxyJump 127.0.0.1:{bastion_port}\n'
        task = {"shell": "echo $SSH_CONNECTION | cut -d' ' -f4 >{{ out }}/port"}
        project.write(
            {
                "hosts.ini": f"web ansible_host=127.0.0.1 ansible_port={web_port} ansible_user={getpass.getuser()}",
                "host_vars/web.yml": variables,
                "ansible.cfg": config,
                "ssh.cfg": ssh_config,
                "fix.yml": [play("all", task)],
            }
        )
        project.deploy(ssh_key=key)
        results = project.results_of_job("web")
        logins = [(tmp_path / name / "log").read_text().count("Accepted publickey") for name in ("bastion", "web")]
        assert logins[0] == logins[1]

        # This file stands for the ~/.ssh of a user who knows both hosts.
        known_hosts, own_config = project.runner / "known_hosts", tmp_path / "own.cfg"
        own_config.write_text(f"IdentityFile {key}\nUserKnownHostsFile {known_hosts}\n{ssh_config}")
        with monkeypatch.context() as patch:
            for name in ("BY_HAND", "ANSIBLE_SSH_EXTRA_ARGS", "ANSIBLE_SFTP_EXTRA_ARGS"):
                patch.setenv(name, f"-F {own_config}")
            assert results == project.run_by_hand("-i", "hosts.ini") == {"port": f"{web_port}\n".encode()}

        known_hosts.write_text(f"[127.0.0.1]:{web_port} {key.with_suffix('.pub').read_text()}")
        assert "Host key verification failed" in project.run_job("web").output
        assert project.take_results() == {}
