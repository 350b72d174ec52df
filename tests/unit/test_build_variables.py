"""The variables that a local site keeps mean the same in later runs."""

import json
import subprocess
import sys

from checkout import ROOT


def test_a_text_that_is_no_template_of_ansible_stays_so(tmp_path):
    kept, given = tmp_path / "variables.json", tmp_path / "given.yml"
    given.write_text('rules: [{body: !unsafe "{{ output }}", port: "{{ base }}", priority: 1}]')
    for variables in (f"@{given}", "later={{other}}", '{"inline": "{{ other }}"}'):
        command = [sys.executable, ROOT / "packages/lib/variables.py", kept, "-e", variables]
        subprocess.run(command, check=True, stdin=subprocess.DEVNULL, capture_output=True)
    rule = {"body": {"__ansible_unsafe": "{{ output }}"}, "port": "{{ base }}", "priority": 1}
    assert json.loads(kept.read_text()) == {"rules": [rule], "later": "{{other}}", "inline": "{{ other }}"}
