"""The settings of the Slack app, and the address of a direct message."""

import pytest

from canopsis.core.notifications.recipients.directory import Directory
from canopsis.core.on_call.channels import Channel
from canopsis.core.on_call.contact import Contact
from canopsis.core.slack import SlackSettings, slack_address
from canopsis.errors import InputError

STORED = {"id": "default", "bot_token": "xoxb-1", "app_token": "xapp-1", "rev": 3}


@pytest.mark.parametrize(("field", "value"), [("id", "second"), ("url", "http://slack.example/api/"), ("url", "slack")])
def test_a_site_has_one_app_whose_tokens_are_sent_encrypted(field, value):
    SlackSettings.from_stored(STORED).check()
    with pytest.raises(InputError, match=f"^{field}"):
        SlackSettings.from_stored(STORED | {field: value}).check()


def test_a_direct_message_counts_as_a_person():
    directory = Directory(receivers=["room"], contacts={"ann": Contact(id="ann", to=["ann@example.org"])}, rotas={})
    assert directory.audience(["room", slack_address("ann")], (), 0).counting == {"slack:ann"}


@pytest.mark.parametrize("fields", [{"to": ["slack:ann"]}, {"to": ["sms"], "channels": [Channel(to="slack:bob")]}])
def test_a_direct_message_can_only_be_a_channel_of_its_own_contact(fields):
    with pytest.raises(InputError, match="slack:"):
        Contact(id="ann", **fields).check()
