"""Amazon CloudWatch alarms, and the other messages of an SNS topic."""

from canopsis.sources.webhook import Source
from canopsis.sources.webhooks.generic import load_shipped_mappers

SOURCE = Source("cloudwatch", "Amazon CloudWatch (SNS subscription)", load_shipped_mappers("aws-sns.yml"))
