"""The login provider variables, as the web server reads them."""

from canopsis.api.login_settings import LdapSettings
from canopsis.ops.config_files import settings
from canopsis.ops.prefix import Prefix
from tests.unit.roles.test_clusters_of_others import OWN, written

GIVEN = {
    "webserver_session_secret": "s",
    "webserver_providers": ["local", "ldap"],
    "webserver_logins": {
        "ldap": {
            "servers": ["ldaps://a", "ldaps://b"],
            "base": "dc=x",
            "timeout": 2,
            "roles": {"ops": ["operator", "noc"], "cn=heads,dc=x": "admin"},
        },
        "cas": {"url": "https://cas.example"},
    },
    "webserver_login_secrets": {"ldap": {"bind_password": "a = b # c"}},
}


def test_login_variables_reach_the_web_server_settings_unchanged(tmp_path):
    (tmp_path / "etc").mkdir()
    (tmp_path / "etc/webserver.conf").write_text(written("webserver", "webserver.conf.j2", {**OWN, **GIVEN}))
    web = settings.webserver(Prefix(tmp_path))
    assert web.logins == (
        LdapSettings(
            servers=("ldaps://a", "ldaps://b"),
            base="dc=x",
            timeout=2.0,
            bind_password="a = b # c",
            roles=(("cn=heads,dc=x", "admin"), ("ops", "operator"), ("ops", "noc")),
        ),
    )
