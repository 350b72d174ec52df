"""``canopsis-deploy init`` creates a site folder, and refreshes it without losing the operator's edits."""

import configparser
from pathlib import Path

import pytest

from canopsis.cli import deploy
from canopsis.deploy import folder as folders
from canopsis.deploy.home import PACKAGE, Site, find_home, find_program
from canopsis.errors import ConfigError, InputError, SiteError
from tests.support.checkout import ROOT


def read(path: Path) -> configparser.SectionProxy:
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_string((path / "ansible.cfg").read_text())
    return parser["defaults"]


def test_the_large_local_and_small_samples_are_offered():
    assert folders.samples(ROOT) == ["large", "local", "small"]


@pytest.mark.parametrize("sample", ["small", "large", "local"])
def test_init_copies_every_file_of_the_sample(tmp_path, sample):
    laid = folders.init(ROOT, tmp_path / "a" / "site", sample)
    assert {"hosts.yml", "group_vars/canopsis/main.yml", "ansible.cfg"} <= set(laid.wrote)
    assert laid.kept == []
    for name in ("hosts.yml", "group_vars/canopsis/main.yml"):
        assert (tmp_path / "a" / "site" / name).read_bytes() == (ROOT / "inventories" / sample / name).read_bytes()


@pytest.mark.parametrize("sample", ["small", "large"])
def test_init_sets_and_prints_the_ssh_user(tmp_path, sample, capsys):
    assert deploy.main(["init", str(tmp_path / "a"), "--inventory", sample]) == 0
    assert "SSH:  as root" in capsys.readouterr().out
    assert "\nansible_user: root\n" in (tmp_path / "a" / folders.VARIABLES).read_text()
    assert deploy.main(["init", str(tmp_path / "b"), "--inventory", sample, "--user", "debian"]) == 0
    assert "SSH:  as debian" in capsys.readouterr().out
    assert folders.ssh_user_of(tmp_path / "b") == "debian"


def test_init_rejects_an_ssh_user_that_it_cannot_set(tmp_path):
    with pytest.raises(InputError, match="a user name"):
        folders.init(ROOT, tmp_path / "a", "small", "a user")
    with pytest.raises(InputError, match="without SSH"):
        folders.init(ROOT, tmp_path / "a", "local", "debian")
    assert not (tmp_path / "a").exists()
    folders.init(ROOT, tmp_path / "a", "small")
    with pytest.raises(InputError, match="Set ansible_user in"):
        folders.init(ROOT, tmp_path / "a", "small", "debian")
    assert folders.ssh_user_of(tmp_path / "a") == "root"


def test_only_the_local_sample_brings_its_file_of_secrets(tmp_path):
    assert str(folders.SECRETS) in folders.init(ROOT, tmp_path / "local", "local").wrote
    assert str(folders.SECRETS) not in folders.init(ROOT, tmp_path / "small", "small").wrote


def test_init_does_not_copy_secrets_generated_in_the_checkout(tmp_path):
    home = tmp_path / "home"
    sample = home / "inventories" / "small"
    (sample / "group_vars" / "canopsis").mkdir(parents=True)
    (sample / "hosts.yml").write_text("canopsis:\n")
    (sample / folders.SECRETS).write_text('a_password: "x"\n')
    (home / "ansible.cfg").write_text("[defaults]\nroles_path = roles\n")
    assert folders.init(home, tmp_path / "site", "small").wrote == ["hosts.yml", "ansible.cfg"]


def test_the_generated_ansible_cfg_points_to_existing_paths(folder):
    settings = read(folder)
    assert settings["inventory"] == "hosts.yml"
    for key, path in folders.PATHS.items():
        assert Path(settings[key]) == ROOT / path
        assert Path(settings[key]).is_dir()
    assert settings["inject_facts_as_vars"] == "False"


def test_a_second_init_keeps_hosts_variables_and_settings(folder, tmp_path):
    (folder / "hosts.yml").write_text("canopsis: {hosts: {mine: }}\n")
    config = folder / "ansible.cfg"
    config.write_text(config.read_text().replace("forks = 20", "forks = 3").replace(str(ROOT), "/elsewhere"))
    (folder / "group_vars/canopsis/main.yml").unlink()
    laid = folders.init(ROOT, folder, "large")
    assert laid.kept == ["hosts.yml"]
    assert laid.wrote == ["ansible.cfg"]
    assert (folder / "hosts.yml").read_text() == "canopsis: {hosts: {mine: }}\n"
    assert read(folder)["forks"] == "3"
    assert Path(read(folder)["roles_path"]) == ROOT / "roles"
    assert config.read_text().count(folders.MARK) == 1
    assert tmp_path / "site" == folder


def test_an_unknown_sample_is_refused(tmp_path):
    with pytest.raises(InputError, match="large, local, small"):
        folders.init(ROOT, tmp_path / "site", "huge")
    assert not (tmp_path / "site").exists()


def test_init_does_not_overwrite_an_unrelated_ansible_cfg(tmp_path):
    (tmp_path / "ansible.cfg").write_text("[defaults]\n")
    with pytest.raises(SiteError, match="choose an empty folder"):
        folders.init(ROOT, tmp_path, "small")
    assert [path.name for path in tmp_path.iterdir()] == ["ansible.cfg"]


def test_a_colon_in_the_path_is_refused(tmp_path):
    home = tmp_path / "a:b"
    (home / "inventories" / "small").mkdir(parents=True)
    (home / "inventories" / "small" / "hosts.yml").write_text("")
    with pytest.raises(SiteError, match="colon"):
        folders.init(home, tmp_path / "site", "small")


def test_deployment_files_are_found_in_the_checkout_or_the_installed_package(tmp_path):
    assert find_home() == ROOT == PACKAGE.parent
    share = tmp_path / "lib/canopsis/deploy/share/ansible_collections/canopsis/canopsis"
    (share / "roles").mkdir(parents=True)
    (share / "playbooks").mkdir()
    (share / "playbooks" / "site.yml").write_text("")
    assert find_home(tmp_path / "lib" / "canopsis") == share


def test_a_package_without_deployment_files_says_to_deploy_from_the_controller(tmp_path):
    with pytest.raises(SiteError, match="from the controller"):
        find_home(tmp_path / "canopsis")


def test_missing_ansible_gives_installation_instructions():
    with pytest.raises(SiteError, match=r"pip install 'canopsis\[deploy\]'"):
        find_program("ansible-nonsense", {"PATH": "/nowhere"})


def test_the_site_is_found_in_the_current_folder_or_through_ansible_config(tmp_path):
    (tmp_path / "ansible.cfg").write_text("[defaults]\ninventory = hosts.yml\n")
    assert Site.find(tmp_path, {}).inventory() == tmp_path / "hosts.yml"
    assert Site.find(Path("/"), {"ANSIBLE_CONFIG": str(tmp_path)}).config == tmp_path / "ansible.cfg"
    assert Site.find(Path("/"), {"ANSIBLE_CONFIG": str(tmp_path / "ansible.cfg")}).config == tmp_path / "ansible.cfg"


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("[defaults]\n", "inventory is missing"),
        ("roles_path = x\n", "cannot be read"),
        ("[defaults]\ninventory = a\ninventory = b\n", "cannot be read"),
    ],
)
def test_an_invalid_ansible_cfg_is_rejected_with_its_path(tmp_path, text, says):
    (tmp_path / "ansible.cfg").write_text(text)
    with pytest.raises(ConfigError, match=says) as caught:
        Site.find(tmp_path, {}).inventory()
    assert str(tmp_path / "ansible.cfg") in str(caught.value)


def test_without_a_configuration_init_is_advised(tmp_path):
    with pytest.raises(ConfigError, match="canopsis-deploy init DIR"):
        Site.find(tmp_path, {})


def test_a_handwritten_ansible_cfg_without_the_collection_is_rejected(tmp_path, capsys):
    (tmp_path / "ansible.cfg").write_text("[defaults]\ncollections_path = mine\n")
    assert deploy.main(["site", "--folder", str(tmp_path)]) != 0
    assert f"Put {ROOT}/collections first" in capsys.readouterr().err
    assert (tmp_path / "ansible.cfg").read_text() == "[defaults]\ncollections_path = mine\n"


def test_another_release_of_the_collection_may_not_come_first(tmp_path):
    (tmp_path / "ansible.cfg").write_text(f"[defaults]\ncollections_path = mine:{ROOT}/collections\n")
    site = Site.find(tmp_path, {})
    assert site.uses_collection(ROOT)
    (tmp_path / "mine/ansible_collections/canopsis/canopsis").mkdir(parents=True)
    assert not site.uses_collection(ROOT)


def test_init_keeps_the_users_own_collections_after_ours():
    text = folders.configuration("[defaults]\ncollections_path = /srv/mine\n", ROOT)
    assert f"\ncollections_path = {ROOT}/collections:/srv/mine\n" in text
    assert folders.configuration(text, ROOT) == text


def test_the_variable_for_the_users_collections_does_not_hide_ours(folder, monkeypatch):
    monkeypatch.setenv("ANSIBLE_COLLECTIONS_PATH", "/srv/mine")
    paths = Site.find(folder, {}).environ()["ANSIBLE_COLLECTIONS_PATH"].split(":")
    assert (paths[0], paths[-1]) == (f"{ROOT}/collections", "/srv/mine")


def test_init_prints_the_written_files_and_the_next_steps(tmp_path, capsys):
    assert deploy.main(["init", str(tmp_path / "x"), "--inventory", "large"]) == 0
    out = capsys.readouterr().out
    assert f"wrote  {tmp_path}/x/hosts.yml" in out
    assert "canopsis-deploy secrets init" in out
    assert deploy.main(["init", str(tmp_path / "x")]) == 0
    assert f"kept   {tmp_path}/x/hosts.yml" in capsys.readouterr().out
    assert deploy.main(["init", str(tmp_path / "y"), "--inventory", "huge"]) == 2
    assert "small" in capsys.readouterr().err


@pytest.mark.long
def test_init_with_hosts_leaves_nothing_to_edit_and_can_be_repeated(tmp_path, capsys):
    command = ["init", str(tmp_path), "--hosts", "a", "b", "c", "--address", "198.51.100.10", "--user", "debian"]
    assert deploy.main(command) == 0
    assert f"Next: canopsis-deploy site --folder {tmp_path}" in capsys.readouterr().out
    secrets = (tmp_path / folders.SECRETS).read_text()
    assert deploy.main(command) == 0
    assert (tmp_path / folders.SECRETS).read_text() == secrets
    assert deploy.main(["secrets", "check", "--folder", str(tmp_path)]) == 0


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ("--hosts a b c", "Add --address"),
        ("--hosts a b --address 10.0.0.9", "majority"),
        ("--hosts a A c --address 10.0.0.9", "each host once"),
        ("--hosts 10.0.0.9 --address 10.0.0.9", "a free IPv4 address"),
        ("--hosts a,b,c", "separated by spaces"),
        ("--hosts a --address 10.0.0.9/24", "--address: '10.0.0.9/24'"),
        ("--hosts a --name https://x.example.org", "without https://"),
        ("--hosts a --inventory large", "Remove one"),
        ("--address 10.0.0.9", "Add --hosts"),
    ],
)
def test_init_rejects_a_site_that_cannot_work_and_writes_nothing(tmp_path, capsys, options, says):
    assert deploy.main(["init", str(tmp_path / "site"), *options.split()]) == 2
    assert says in capsys.readouterr().err
    assert not (tmp_path / "site").exists()


def test_init_does_not_pretend_to_change_the_hosts_of_a_site(folder, capsys):
    before = (folder / "hosts.yml").read_text()
    assert deploy.main(["init", str(folder), "--hosts", "other"]) == 2
    assert "already has another inventory" in capsys.readouterr().err
    assert (folder / "hosts.yml").read_text() == before
