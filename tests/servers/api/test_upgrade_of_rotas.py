"""Release 1.2.0 fills a site with rotas and says whom it pages. After the upgrade, the same people are paged."""

import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from dataclasses import replace

import msgspec
import pytest

from canopsis.core.notifications.recipients.directory import KINDS
from canopsis.engines.on_call.shift_changes import ShiftChanges
from canopsis.runtime.context import StoreContext
from canopsis.runtime.failed_items import FailedItems
from canopsis.store import fallback, migrations, notifications
from canopsis.store.live_rules import LiveDeclared
from tests.support import rota_generator
from tests.support.checkout import extract_release
from tests.support.clocked import at

pytestmark = pytest.mark.long

RELEASE_1_2 = "474d3fb2"
NOW, HOURS, ROTAS = at("2038-02-20T10:00Z"), 90 * 24, 200

FILL_AND_LIST_PAGED = """
import json, sys
import msgspec
from canopsis.api.backend.database import MongoDatabase
from canopsis.core.notifications.recipients.directory import KINDS, Directory
from canopsis.core.on_call.shifts import on_call
from canopsis.runtime.context import StoreContext
from canopsis.store import inactive_contacts, migrations, rules
from canopsis.store.access import users
from canopsis.store.live_rules import LiveDeclared
from canopsis.store.mongo import client
from canopsis.store.mongo.settings import StoreSettings
from tests.support.clocked import Clocked
from tests.support.rota_generator import RotaGenerator, enter_case

settings = msgspec.json.decode(sys.argv[1], type=StoreSettings)
now, hours, count = json.loads(sys.argv[2])
with client.opened(settings) as db:
    migrations.ensure(db)
    site, disabled = Clocked(MongoDatabase(settings), db, now), []
    site.data("POST", "/mail-servers", {"id": "default", "host": "mail.invalid", "sender": "a@example.org"}, "admin")
    for seed in range(count):
        people = [f"p{seed}-{number}" for number in range(5)]
        contacts = [{"id": name, "to": [f"{name}@example.org"]} for name in people]
        site.data("PUT", "/contacts", {"data": contacts}, "admin")
        case = RotaGenerator(seed, people, days=90, now=now).make_simple(f"r{seed}")
        enter_case(site, case)
        if seed % 5 == 0:
            # A rota from a release that had no `turns`.
            db[rules.COLLECTION].update_one({"_id": f"rota/r{seed}"}, {"$unset": {"rule.turns": ""}})
        disabled += case.disabled
    for name in disabled:
        users.save(db, users.User(name=name, enabled=False))
    declared = LiveDeclared(KINDS).current(StoreContext(db, now))
    directory = Directory.of(declared, inactive=inactive_contacts.find_ids(db))
    schedule = {
        rota_id: [
            [on_call(rota, moment), *(directory.audience([f"rota:{rota_id}/{n}"], (), moment).people for n in (1, 2))]
            for moment in range(int(now), int(now) + hours * 3600, 3600)
        ]
        for rota_id, rota in directory.rotas.items()
    }
    print(json.dumps([schedule, disabled]))
"""


def run_old_release(folder, database_settings):
    extract_release(RELEASE_1_2, folder, "canopsis", "docs", "tests/__init__.py", "tests/support")
    shutil.copy(rota_generator.__file__, folder / "tests/support")
    command = [sys.executable, "-c", FILL_AND_LIST_PAGED, database_settings, json.dumps([NOW, HOURS, ROTAS])]
    environment = os.environ | {"PYTHONPATH": str(folder)}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.mark.timeout(1800)
def test_the_same_people_are_on_call_after_the_upgrade_except_for_the_turns_of_disabled_logins(mongodb, db, tmp_path):
    settings = msgspec.json.encode(replace(mongodb.settings(), database=db.name)).decode()
    schedule, disabled = run_old_release(tmp_path, settings)
    migrations.ensure(db)
    directory = fallback.read_directory(db)

    seen, stand_ins = Counter(), set()
    for rota_id, by_hour in schedule.items():
        for hour, (order, first, second) in enumerate(by_hour):
            moment, where = NOW + hour * 3600, f"{rota_id} in hour {hour}, before: {order}"
            paged = [directory.audience([f"rota:{rota_id}/{place}"], (), moment).people for place in (1, 2)]
            if order and order[0] in disabled:
                # 1.2.0 paged nobody in these hours.
                assert (first, bool(paged[0])) == ([], len(order) > 1), where
                assert set(paged[0]) <= set(order[1:]), where
                stand_ins.update(paged[0])
                seen["taken over" if paged[0] else "still nobody"] += 1
            else:
                assert paged[0] == first, where
                assert paged[1] == second or (order[1:2] and order[1] in disabled), where
                seen["same" if paged[1] == second else "same first, and a second in place of a disabled one"] += 1
    print(f"{len(schedule)} rotas; hours compared: {dict(seen)}")  # noqa: T201 - the result of the run
    assert (len(schedule), seen.total()) == (ROTAS, ROTAS * HOURS)

    context = StoreContext(db, NOW)
    effects = ShiftChanges(FailedItems()).step(LiveDeclared(KINDS).current(context), NOW, context)
    alerts = (msgspec.json.decode(entry.document["alert"]) for entry in effects.write[notifications.COLLECTION])
    notified = {alert["receiver"].partition("@")[0] for alert in alerts}
    assert stand_ins <= notified
    assert {name.partition("-")[0] for name in notified} <= {name.partition("-")[0] for name in disabled}
