"""No ordinary edit of a good site pages nobody in silence, or lets anybody see more."""

import os
import sys
from random import randrange

import msgspec
import pytest

from canopsis.core.rules.kinds import kinds
from tests.servers.references.company import build_items
from tests.servers.references.edits import WEIGHTS, Editor


def test_the_company_has_every_kind_that_can_name_another():
    referring = {name for name, kind in kinds().items() if "x-ref" in str(msgspec.json.schema(kind.struct))}
    assert referring - {item["kind"] for item in build_items()} == set()
    assert len(referring) > 10


@pytest.mark.long
def test_ordinary_edits_keep_paging_and_scopes(company):
    editor = Editor(company, seed=1)
    assert editor.run(60) == []
    assert {action for action, _ in editor.counts} == set(WEIGHTS)


@pytest.mark.long
def test_fresh_edits_keep_paging_and_scopes(company, capsys):
    """Set EDITS and SEED to run more, or to repeat a run."""
    seed = int(os.environ.get("SEED", randrange(10**9)))
    editor = Editor(company, seed)
    findings = editor.run(int(os.environ.get("EDITS", "1000")))
    with capsys.disabled():
        sys.stdout.write(f"\nSEED={seed} {sorted(editor.counts.items())}, {len(editor.results) // 2} states\n")
    assert not findings, "\n".join(findings)
