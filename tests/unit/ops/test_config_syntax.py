"""A file that is not YAML or JSON is rejected with its cause."""

import pytest

from canopsis.errors import InputError
from canopsis.formats.config_as_code import documents_of


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("```yaml\nid: a\n```\n", "line 1 is a Markdown code fence"),
        ('// exported\n[\n  {\n    "id": "a"\n  }\n]\n', "line 1 is a comment"),
        ("kind:\u00a0heartbeat\nid: a\n", "line 1 has a no-break space"),
        ("id: a\npattern:\n\tcomponent: b\n", "line 3 has a tab"),
        ("id: a\ndescription: note: b\n", "quote a text that contains a colon"),
        ('{"id": "a", "enabled": false, "enabled": true}', "the key enabled appears twice"),
    ],
)
def test_a_syntax_error_message_names_its_cause(text, cause):
    with pytest.raises(InputError, match=cause):
        documents_of("rules.yml", [text])
