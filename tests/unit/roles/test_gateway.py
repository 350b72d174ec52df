"""The file that the role gateway writes, as the gateway reads it."""

from canopsis.gateway.settings import IcingaSettings, ImapSettings, ZabbixReaderSettings
from canopsis.ops.config_files import files
from tests.support.ops_scratch import make_prefix, write
from tests.unit.roles.test_clusters_of_others import OWN, written

SECRET = "a #b;'c' = %(d)s"


def test_icinga_imap_and_zabbix_variables_reach_the_gateway_settings(tmp_path):
    icinga = {"url": "https://icinga1:5665", "user": "canopsis", "password": SECRET}
    imap = {"host": "mail", "port": 1993, "user": "alerts", "password": SECRET}
    zabbix = {"url": "https://zabbix1/zabbix", "token": "0123abcd", "interval": 5}
    sections = {"icinga:paris": icinga, "imap:alerts": imap, "zabbix:zabbix1": zabbix}
    variables = OWN | {"gateway_networks": ["127.0.0.1"], "gateway_settings": sections}
    prefix = make_prefix(tmp_path)
    write(prefix, "gateway.conf", written("gateway", "gateway.conf.j2", variables))

    settings = files.gateway(prefix)
    assert settings.icinga == {"paris": IcingaSettings(**icinga)}
    assert settings.imap == {"alerts": ImapSettings(**imap)}
    assert settings.zabbix == {"zabbix1": ZabbixReaderSettings(**zabbix)}
