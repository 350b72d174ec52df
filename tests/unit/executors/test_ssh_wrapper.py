from canopsis.executors.ssh_wrapper import choose_options


def test_the_users_own_host_key_settings_stay_and_their_key_comes_first(tmp_path):
    for name in ("own_key", "ssh_key"):
        (tmp_path / name).touch()
    settings = f"stricthostkeychecking true\nuserknownhostsfile pinned_hosts\nidentityfile {tmp_path}/own_key\n"
    assert choose_options(settings, tmp_path) == [
        f'IdentityFile="{tmp_path}/own_key"',
        f'IdentityFile="{tmp_path}/ssh_key"',
    ]
