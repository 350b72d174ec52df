"""A site with production's settings. ``CANOPSIS_TEST_CHECKOUT`` names another checkout whose code it runs."""

import os
import subprocess
import sys
from contextlib import ExitStack
from dataclasses import replace

import msgspec
import pytest

from canopsis.runtime.settings import ChainSettings, ProcessSettings
from canopsis.store.coordination import leases
from tests.support.chain_processes import EngineProcess
from tests.support.checkout import ROOT
from tests.support.servers import eventually, with_long_timeout
from tests.support.web import DATABASE, Web, add_server_user, add_users

CHECKOUT = os.environ.get("CANOPSIS_TEST_CHECKOUT", str(ROOT))
PYTHON = ("env", f"--chdir={CHECKOUT}", f"PYTHONPATH={CHECKOUT}", sys.executable, "-B")

MIGRATE_AND_PRINT_CHAIN = """
import sys, msgspec
from canopsis.engines.chain import default_chain
from canopsis.store import migrations
from canopsis.store.mongo import client, settings
with client.opened(msgspec.json.decode(sys.argv[1], type=settings.StoreSettings)) as db:
    migrations.ensure(db)
sys.stdout.buffer.write(msgspec.json.encode(default_chain()))
"""


@pytest.fixture(scope="module")
def web(server_pool, mongodb, tmp_path_factory):
    """The web server of a site whose engines all run."""
    folder, broker = tmp_path_factory.mktemp("site"), server_pool.new_vhost()
    with mongodb.database(DATABASE) as db, ExitStack() as stack:
        store = replace(mongodb.settings(), database=db.name)
        printed = subprocess.check_output(
            [*PYTHON, "-c", MIGRATE_AND_PRINT_CHAIN, msgspec.json.encode(with_long_timeout(store))]
        )
        chain = msgspec.json.decode(printed, type=ChainSettings)
        add_users(db)
        add_server_user(db)
        for name in chain.processes():
            settings = ProcessSettings(name, chain, broker.settings(), store)
            process = EngineProcess(settings, folder / f"{name}.log", python=PYTHON)
            process.start()
            stack.callback(process.kill)

        def all_are_running():
            return sum(instance["state"] == "running" for instance in leases.instances(db, 30)) == len(
                chain.processes()
            )

        eventually(all_are_running, 120)
        yield stack.enter_context(Web(folder, python=PYTHON).running(broker, mongodb))
