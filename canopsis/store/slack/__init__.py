"""The data of the Slack app."""
