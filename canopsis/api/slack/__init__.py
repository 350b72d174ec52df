"""The Slack app: its set-up, linked accounts, and the connection that receives clicks and commands."""
