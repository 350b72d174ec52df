"""The webhook of Uptime Kuma."""

from canopsis.sources.webhook import Source
from canopsis.sources.webhooks.generic import load_shipped_mappers

SOURCE = Source("uptime-kuma", "Uptime Kuma (webhook)", load_shipped_mappers("uptime-kuma.yml"))
