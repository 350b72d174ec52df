"""The firewall closes MongoDB's port to strangers, and no other."""

import pytest
import site_hosts as site


def hosts_that_reach(hosts, port):
    probe = f"import socket; socket.create_connection(('site1', {port}), 5)"
    return {name for name, host in hosts.items() if host.run("python3 -c %s", probe).rc == 0}


@pytest.mark.parametrize("command", ["true", "systemctl restart nftables"], ids=["deployed", "after a flush"])
def test_only_the_site_and_admitted_networks_reach_the_database(hosts, command):
    hosts["site1"].run("systemd-run --unit listener python3 -m http.server --directory /srv 27017")
    hosts["site1"].check_output(command)
    site.eventually(lambda: hosts_that_reach(hosts, 27017), {"site1", "admitted"})
    assert hosts_that_reach(hosts, 22) == hosts.keys()
