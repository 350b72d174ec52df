"""How well suggestions find the causes that experts have named in real alarms of telecom networks.

Takes archives of the PCIC 2021 data (github.com/gcastle-hub/dataset, folder alarm/, MIT licence). Each has the alarms
with their type and device, and a matrix that says which type causes which. No server is needed.
"""

import argparse
import csv
import io
import random
import struct
import sys
import tarfile
import time
from pathlib import Path, PurePosixPath

import msgspec
from figures import table

from canopsis.core.alarms.alarm import Alarm, Step
from canopsis.core.dry_run.stored_configuration import StoredConfiguration
from canopsis.core.schedules.schedule import Period
from canopsis.core.suggestions.history import past_alarm
from canopsis.core.suggestions.proposals import propose, replay_proposals
from canopsis.core.suggestions.replay import RuleReplayer

SHUFFLES = 5

Row = tuple[int, int, int, int]
"""The type of an alarm, its device, its start and its end."""

Pairs = set[tuple[int, int]]


def read(archive: Path) -> tuple[list[Row], Pairs, int]:
    """Return the alarms, the true pairs of cause and effect, and the number of types."""
    with tarfile.open(archive) as opened:
        files = {
            PurePosixPath(member.name).name: file.read() for member in opened if (file := opened.extractfile(member))
        }
    lines = list(csv.reader(io.StringIO(files["Alarm.csv"].decode())))[1:]
    rows = [(int(kind), int(device), int(start), int(end)) for kind, device, start, end in lines]
    count = max(row[0] for row in rows) + 1
    # The file ends with the matrix, as 64-bit numbers by row.
    cells = struct.unpack(f"<{count * count}q", files["DAG.npy"][-8 * count * count :])
    return rows, {divmod(index, count) for index, cell in enumerate(cells) if cell}, count


def as_alarm(number: int, row: Row) -> Alarm:
    kind, device, start, end = row
    return Alarm(
        id=str(number),
        entity_id=f"resource:d{device}/{kind}",
        source_type="resource",
        connector="network",
        connector_name="main",
        component=f"d{device}",
        resource=str(kind),
        open=False,
        state=0,
        status=0,
        created=start,
        updated=end,
        last_event=end,
        resolved=end + 60,
        steps=[Step("stateinc", start, "", "", 2, ""), Step("statedec", end, "", "", 0, "")],
    )


def suggested(rows: list[Row]) -> tuple[Pairs, int]:
    """Return the pairs of types that are suggested for the same host, and the number of suggestions across hosts."""
    alarms, now = [as_alarm(number, row) for number, row in enumerate(rows)], max(row[3] for row in rows) + 60
    past = [past_alarm(msgspec.to_builtins(alarm), now) for alarm in alarms]
    without_rules = StoredConfiguration(span=Period(0, now))
    replayer = RuleReplayer(without_rules, lambda ids: [alarms[int(number)] for number in ids], now)
    suggestions = replay_proposals(propose(past, parents={}, timezone="UTC", now=now), replayer)
    evidence = [suggestion.evidence for suggestion in suggestions if suggestion.kind == "grouping"]
    pairs = {(int(finding.subject), int(finding.followers[0])) for finding in evidence if finding.same_host}
    return pairs, len(evidence) - len(pairs)


def shifted(rows: list[Row], count: int, seed: int) -> list[Row]:
    """Shift each type by a random time, around the end of the data. That destroys every relation between types."""
    chance, span = random.Random(seed), max(row[2] for row in rows) + 1
    shifts = [chance.randrange(span) for _ in range(count)]
    return [
        (kind, device, (at := (start + shifts[kind]) % span), at + end - start) for kind, device, start, end in rows
    ]


def scores(found: Pairs, true: Pairs) -> dict[str, object]:
    right = len(found & true)
    precision = f"{right / len(found):.3f}" if found else ""
    return {
        "shown": len(found),
        "right": right,
        "precision": precision,
        "F1": f"{2 * right / (len(found) + len(true)):.3f}",
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("archives", nargs="+", type=Path, metavar="ARCHIVE", help="such as 18V_55N_Wireless.tar.gz")
    for archive in parser.parse_args().archives:
        rows, true, count = read(archive)
        began = time.monotonic()
        suggested_pairs, across_hosts = suggested(rows)
        seconds = time.monotonic() - began
        by_chance = [suggested(shifted(rows, count, seed)) for seed in range(SHUFFLES)]
        worst, worst_across_hosts = max(by_chance, key=lambda each: len(each[0]) + each[1])
        every_pair = {(one, other) for one in range(count) for other in range(count) if one != other}
        print(f"{archive.name}: {len(rows):,} alarms in {seconds:.1f} s; {across_hosts} across hosts are not scored")
        print(f"after the worst shift: {worst_across_hosts} across hosts")
        results = {
            "suggestions": suggested_pairs,
            "every pair": every_pair,
            f"shifted, worst of {SHUFFLES}": worst,
        }
        print(table([{"method": name, **scores(pairs, true)} for name, pairs in results.items()]), flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
