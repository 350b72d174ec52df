"""Finding the header and the host column of inventory exports."""

import pytest

from canopsis.core.entities.edits import Edit
from canopsis.errors import InputError
from canopsis.formats import spreadsheets
from canopsis.formats.entities import files
from canopsis.formats.entities.columns import HostColumn


def read(text, host_column=None):
    """Return the facts of each host, and the warnings and errors as one text."""
    entries = list(files.read([text.encode()], host_column))
    hosts = {entry.id.removeprefix("component:"): entry.facts for entry in entries if isinstance(entry, Edit)}
    return hosts, "\n".join(str(entry) for entry in entries if not isinstance(entry, Edit))


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("Name,Site\r\nweb1,Lyon\r\n", id="NetBox"),
        pytest.param('"name","site"\n"web1","Lyon"\n', id="ServiceNow"),
        pytest.param('\ufeff"Nom";"Site";\n"web1";"Lyon";\n', id="GLPI"),
        pytest.param(";;\n;Nom du serveur;Site\n;web1;Lyon\n", id="a table that starts at B2"),
        pytest.param('host, site\nweb1, "Lyon"\n', id="a space before a quote"),
        pytest.param('"Site\n",Name\nLyon,web1\n', id="a line break in the header"),
        pytest.param('\ufeff"Nom";"Site"\n\ufeff"Nom";"Site"\nweb1;Lyon\nNom;Site\n', id="joined pages"),
        pytest.param("Server\n\nName,site\nweb1,Lyon\n", id="a title that could name a column"),
        pytest.param("Exported:,May 4\n# Paris, Lyon\nhost,site\nweb1,Lyon\n", id="notes above the header"),
        pytest.param("Paris, Lyon, Nice;\nhost;site\nweb1;Lyon\n", id="commas in a title"),
    ],
)
def test_csv_exports_of_inventory_tools_are_read_without_editing(text):
    assert read(text) == ({"web1": {"infos.site": "Lyon"}}, "")


@pytest.mark.parametrize(
    ("header", "host", "other_column"),
    [
        ("VM,Powerstate,Host", "left", "Host"),
        ("VM Name,Project,Host", "left", "Host"),
        ("Name,Guest OS,Host", "left", "Host"),
        ("Machine virtuelle,Site,Hôte", "left", "Hôte"),
        ("VMName,State,Computer Name", "left", "Computer Name"),
        ("Host,Powerstate,VM", "right", "Host"),
        ("Name,Site,Host", "right", "Name"),
        ("Host,Site,VM", "left", "VM"),
    ],
)
def test_a_vm_list_with_two_possible_host_columns_picks_one_and_warns_about_the_other(header, host, other_column):
    hosts, warnings = read(f"{header}\nleft,x,right\n")
    assert list(hosts) == [host]
    assert warnings.endswith(f"choose the host column to use {other_column!r}")


def test_the_hypervisor_column_of_a_vm_list_is_imported_as_an_info_field():
    hosts, _ = read("VM,Host\nshop1,esx1\nmail1,esx1\n")
    assert hosts == {"shop1": {"infos.host": "esx1"}, "mail1": {"infos.host": "esx1"}}


def test_a_data_row_containing_the_word_host_is_not_taken_for_the_header():
    hosts, _ = read("Name,Role,Site\nesx1,Host,Lyon\nshop1,Web server,Paris\n")
    assert {name: facts["infos.role"] for name, facts in hosts.items()} == {"esx1": "Host", "shop1": "Web server"}


@pytest.mark.parametrize("requested", ["", "host"])
@pytest.mark.parametrize(
    "text",
    [
        "Asset,Role,Site\nesx1,Host,Lyon\nshop1,Web,Paris\n",
        "Assets\n\n;Asset;Role\n\n1;esx1;Server\n2;esx2;Host\n3;shop1;Web\n",
        "Asset;Roles\nesx1;backup,host\nshop1;web,mail\n",
        'Asset,Notes\nesx1,"moved to another\nhost\nin May"\n',
        "esx1,Host,192.0.2.1\nshop1,Web,192.0.2.2\n",
    ],
)
def test_a_data_row_is_not_taken_for_the_header(text, requested):
    with pytest.raises(InputError, match="The columns seem to be"):
        read(text, HostColumn(requested))


def test_generic_csv_reader_does_not_mistake_a_data_row_for_the_header():
    with pytest.raises(InputError, match="CSV header: 'name,kind'"):
        list(spreadsheets.rows(["name,kind\n", "web1,component\n"], lambda names: "component" in names, ""))


def test_choosing_a_host_column_turns_the_default_host_columns_into_info_fields():
    choice = HostColumn("dns name")
    hosts, _ = read("Name,Host,DNS Name\nShop,esx1,shop1\n", choice)
    assert hosts == {"shop1": {"infos.name": "Shop", "infos.host": "esx1"}}
    assert (choice.chosen, choice.available) == ("DNS Name", ["Name", "Host", "DNS Name"])


@pytest.mark.parametrize(
    ("text", "hosts", "message"),
    [
        ("name,host_name\nShop,shop1\napp1,\n", ["shop1", "app1"], "named by the column 'name': 1"),
        ("host,name\nshop1,Ann\n,Bob\n", ["shop1"], "line 3, column host"),
        ("Name,Site\nUnnamed device,Lyon\nedge1,Lyon\n", ["edge1"], "line 2: skipped, because the device has no name"),
        ("Device,Name\nesx1,vm1\n", ["vm1"], "choose the host column to use 'Device'"),
        ("Nom;Service\npc1;Paie\n", ["resource:pc1/Paie"], "rename it to infos.service"),
        ("Name,Role\nesx1,Host\n", ["esx1"], "line 2 is read as data"),
        (",name\n0,web1\n", ["web1"], "column 1 is skipped, because it has no name"),
        ("Nom;Type;Type\npc1;a;b\n", ["pc1"], "column 3, which becomes infos.type_2"),
    ],
)
def test_guessed_host_names_and_skipped_rows_are_reported(text, hosts, message):
    facts_by_host, messages = read(text)
    assert list(facts_by_host) == hosts
    assert message in messages
