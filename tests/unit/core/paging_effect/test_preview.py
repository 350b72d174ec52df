"""The exception that stops a previewed request before it saves anything."""

from canopsis.core.dry_run.draft import ConfigDraft
from canopsis.core.paging_effect.preview import PreviewInterrupt
from canopsis.errors import InputError


def test_interrupt_carries_the_draft_and_is_not_reported_as_invalid_input():
    draft = ConfigDraft(items={("rota", "web"): None})

    interrupt = PreviewInterrupt(draft)

    assert interrupt.draft is draft
    assert not isinstance(interrupt, InputError)
