import pytest

from canopsis.errors import ConfigError
from canopsis.ops.config_files import check, files
from tests.support.ops_scratch import make_prefix, write

MAILBOX = "host = mail\nuser = alerts\n"


@pytest.mark.parametrize(
    ("section", "problem"),
    [
        (f"[imap:a]\n{MAILBOX}", "set either password or token_url"),
        (f"[imap:a]\n{MAILBOX}token_url = http://login.example.org\nclient_id = a", "starts with https://"),
        (f"[imap:a]\n{MAILBOX}token_url = https://[\nclient_id = a", "starts with https://"),
        (f"[imap:a]\n{MAILBOX}token_url = https://login.example.org", "token_url needs client_id"),
        (f"[imap:a/b]\n{MAILBOX}password = p", "letters, digits"),
        ("[icinga:a]\nurl = http://icinga1:5665\nuser = u\npassword = p", "https://HOST"),
        ("[zabbix:a]\nurl = https://zabbix1", "token"),
        ("[zabbix:a/b]\nurl = https://zabbix1\ntoken = t", "letters, digits"),
    ],
)
def test_an_invalid_gateway_input_section_is_rejected_with_a_remedy(tmp_path, section, problem):
    prefix = make_prefix(tmp_path)
    write(prefix, "gateway.conf", f"[gateway]\nnetworks = 127.0.0.1\n{section}\n")
    with pytest.raises(ConfigError, match=problem):
        files.gateway(prefix)
    assert any(
        problem in str(reported_problem)
        for reported_problem in check.problems(prefix)
        if "gateway.conf" in reported_problem.file
    )
