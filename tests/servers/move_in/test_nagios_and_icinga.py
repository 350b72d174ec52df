"""The same people and hosts, as a real Nagios and a real Icinga 2 describe them."""

import subprocess

import pytest

from canopsis.cli import move_in
from canopsis.core.entities.edits import Edit
from canopsis.formats.entities import files
from tests.support.debian_tools import GROUP, USER, installed
from tests.support.icinga import real_icinga
from tests.unit.formats.move_in.imported_site import ImportedSite

NAGIOS_OBJECTS = """
define command {
 command_name nothing
 command_line /bin/true
}
define contact {
 name person
 register 0
 host_notification_options d
 service_notification_options c
 host_notification_commands nothing
 service_notification_commands nothing
}
define contact {
 use person
 contact_name ann
 alias Ann Müller
 email ann@example.org
 pager +33612345678
 contactgroups web-admins
}
define contact {
 use person
 contact_name bob
 email bob@example.org
}
define contactgroup {
 contactgroup_name web-admins
}
define contactgroup {
 contactgroup_name dba
 members bob
}
define hostgroup {
 hostgroup_name linux-servers
}
define host {
 host_name web1
 hostgroups linux-servers
 contact_groups web-admins
 max_check_attempts 1
}
define host {
 host_name db1
 contact_groups dba
 contacts ann
 max_check_attempts 1
}
define service {
 host_name web1
 service_description http
 check_command nothing
 max_check_attempts 1
}
define service {
 hostgroup_name linux-servers
 service_description mysql
 contact_groups dba
 check_command nothing
 max_check_attempts 1
}
"""

ICINGA_OBJECTS = """
object CheckCommand "nothing" { command = [ "/bin/true" ] }
object NotificationCommand "mail" { command = [ "/bin/true" ] }
object UserGroup "web-admins" { }
object UserGroup "dba" { assign where user.name == "bob" }
object User "ann" { display_name = "Ann Müller"
  email = "ann@example.org"; pager = "+33612345678"; groups = [ "web-admins" ] }
object User "bob" { email = "bob@example.org" }
object HostGroup "linux-servers" { assign where host.name == "web1" }
object Host "web1" { check_command = "nothing" }
object Service "http" { host_name = "web1"; check_command = "nothing" }
object Service "mysql" { host_name = "web1"; check_command = "nothing" }
object Notification "a" { host_name = "web1"; command = "mail"; user_groups = [ "web-admins" ] }
object Notification "a" { host_name = "web1"; service_name = "http"; command = "mail"; user_groups = [ "web-admins" ] }
object Notification "a" { host_name = "web1"; service_name = "mysql"; command = "mail"; user_groups = [ "dba" ] }
object Notification "a" { host_name = "db1"; command = "mail"; user_groups = [ "dba" ] }
object Notification "b" { host_name = "db1"; command = "mail"; users = [ "ann" ] }
"""


def assert_teams_are_imported(tool, source, capsys):
    hosts = source.with_name("hosts.json")
    assert move_in.main([tool, "--file", str(source), "--hosts", str(hosts)]) == 0
    site = ImportedSite(capsys.readouterr().out)
    ann = site.get_items("contact")["ann"]
    assert (ann["name"], ann["to"], ann["phone"]) == ("Ann Müller", ["ann@example.org"], "+33612345678")

    edits = list(files.read([hosts.read_bytes()]))
    assert all(isinstance(edit, Edit) for edit in edits)
    teams = site.get_items("team")
    members = {edit.id: teams[edit.facts["team"]]["members"] for edit in edits}
    assert members == {"component:web1": ["ann"], "resource:web1/mysql": ["bob"], "component:db1": ["ann", "bob"]}
    assert {edit.id: edit.facts["add_tags"] for edit in edits if "add_tags" in edit.facts} == {
        "component:web1": ["hostgroup:linux-servers"]
    }


def write_object_cache(folder):
    """Let Nagios write its objects.cache for NAGIOS_OBJECTS, and return the file."""
    (folder / "objects.cfg").write_text(NAGIOS_OBJECTS)
    settings = {
        "cfg_file": folder / "objects.cfg",
        "precached_object_file": folder / "objects.cache",
        "log_file": folder / "nagios.log",
        "check_result_path": folder,
        "temp_path": folder,
        "nagios_user": USER,
        "nagios_group": GROUP,
    }
    (folder / "nagios.cfg").write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    subprocess.run(installed("nagios4", "-pv", folder / "nagios.cfg"), check=True, capture_output=True)
    return folder / "objects.cache"


@pytest.mark.long
def test_the_contact_groups_of_nagios_become_the_teams_of_its_hosts(tmp_path, capsys):
    assert_teams_are_imported("nagios", write_object_cache(tmp_path), capsys)


def test_the_user_groups_of_icinga_become_the_teams_of_its_hosts(tmp_path, capsys):
    with real_icinga(tmp_path, ICINGA_OBJECTS) as icinga:
        login = ["--user", f"{icinga.user}:{icinga.password}", "--cacert", icinga.ca_file]
        url = icinga.url + "/v1/objects/{users,hosts,services,notifications,timeperiods,dependencies}"
        responses = subprocess.check_output(["curl", "-fsS", *login, url])
    (tmp_path / "icinga.json").write_bytes(responses)
    assert_teams_are_imported("icinga2", tmp_path / "icinga.json", capsys)
