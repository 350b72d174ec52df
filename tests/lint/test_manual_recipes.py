"""Each shell block of the manual is run by tests/site/recipes, or is listed there with the reason why it is not."""

import pytest

from tests.site.local_site import CommandResult
from tests.site.recipes.exemptions import EXEMPTIONS, Exemption, assign_exemptions
from tests.site.recipes.reader import Expectation, find_problem
from tests.site.recipes.steps import PAGES, Command, File, read_steps
from tests.support.checkout import ROOT
from tests.support.manual_examples import code_blocks

EXAMPLE = """Save this as `rules.yml`:

```yaml
id: a
```

```sh
post events '{"a": 1,
  "b": 2}'     # it's sent
# 202 {"total":1}
canopsis rules apply - <<'END'
id: b
END
canopsis why \\
    web1
```

```text
PAGED
```
"""


def test_a_manual_page_is_parsed_into_files_commands_and_expected_outputs():
    assert read_steps(EXAMPLE) == [
        File("rules.yml", "id: a\n"),
        Command("""post events '{"a": 1,\n  "b": 2}'     # it's sent""", 7, response='202 {"total":1}'),
        Command("canopsis rules apply - <<'END'\nid: b\nEND", 7),
        Command("canopsis why \\\n    web1", 7, output="PAGED\n"),
    ]


def test_no_shell_block_of_the_manual_is_overlooked():
    for page in PAGES:
        text = (ROOT / page).read_text()
        blocks = code_blocks(text, "sh|bash|shell|console")
        blocks += [block for block in code_blocks(text, "text") if block.startswith("$ ")]
        assert len({step.block_line for step in read_steps(text) if isinstance(step, Command)}) == len(blocks), page


def test_an_exemption_covers_only_one_command_so_that_a_new_one_is_run():
    steps = [Command("ssh web1", 1), Command("ssh web2", 1)]
    assert [reason for _, reason in assign_exemptions(steps, [Exemption("ssh", "No host.")])] == ["No host.", None]
    with pytest.raises(AssertionError, match="the page has no command"):
        assign_exemptions(steps, [Exemption("scp", "No host.")])


@pytest.mark.parametrize("page", EXEMPTIONS)
def test_each_exemption_refers_to_existing_commands_and_an_existing_test(page):
    assign_exemptions(read_steps((ROOT / page).read_text()), EXEMPTIONS[page])
    for exemption in EXEMPTIONS[page]:
        if not isinstance(exemption.reason, str):
            assert exemption.reason.evidence in (ROOT / exemption.reason.file).read_text(), exemption


@pytest.mark.parametrize(
    ("result", "problem"),
    [
        (CommandResult(0, '{"status":"accepted","id":"7"} PAGED', "curl got HTTP 202\n"), None),
        (CommandResult(2, "", ""), "the exit code is 2"),
        (CommandResult(0, "", "curl got HTTP 404\n"), "the HTTP status is 404"),
        (CommandResult(0, "", "curl got HTTP 200\n"), "the HTTP status is not 202"),
        (CommandResult(0, '{"status":"accepted"}', "curl got HTTP 202\n"), """the output lacks '"id":'"""),
        (CommandResult(0, '{"status":"accepted","id":"7"}', "curl got HTTP 202\n"), "the output lacks 'PAGED'"),
    ],
)
def test_a_command_fails_if_its_result_differs_from_the_page(result, problem):
    assert find_problem(result, Expectation("", shows=("PAGED",)), '202 {"status":"accepted","id":"0d9b…"}') == problem
