"""The messages of the Slack app. Only a site that has the app imports this package."""
