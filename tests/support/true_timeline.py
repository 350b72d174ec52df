"""An independent count of availability. It knows only what really happened, and imports nothing from Canopsis."""

from dataclasses import dataclass, field

WEB = ("web1/http", "web2/http", "web3/http")
DATABASE = "db1/postgres"

NEEDS = {"web": [(2, WEB)], "shop": [(2, WEB), (1, [DATABASE])], "pay": [(1, [DATABASE])]}
"""Each business service works while enough services of each of its groups do."""


@dataclass
class TrueTimeline:
    """Each list has (name, range of seconds).

    Attributes:
        outages: When a host or a service did not work.
        windows: When work was planned on a host, or on a business service with its parts.
        blind: The ranges in which Canopsis did not work, or could not yet know what it had missed.
    """

    outages: list[tuple[str, range]] = field(default_factory=list)
    windows: list[tuple[str, range]] = field(default_factory=list)
    blind: list[range] = field(default_factory=list)

    def is_down(self, name, second):
        return any(second in seconds for entity, seconds in self.outages if entity in (name, host_of(name)))

    def category(self, service, second):
        planned = {name for name, seconds in self.windows if second in seconds}
        if service in planned or (service == "web" and "shop" in planned):
            return "excused"
        causes = []
        for needed, group in NEEDS[service]:
            failed = [name for name in group if self.is_down(name, second)]
            causes += failed if len(group) - len(failed) < needed else []
        if not causes:
            return "up"
        return "excused" if all(host_of(name) in planned for name in causes) else "down"

    def disagreements(self, service, counted):
        """Compare with how Canopsis counts each second. While it was blind, it may also say that it has no data."""
        return [
            (second, true, category)
            for second, category in counted.items()
            if category != (true := self.category(service, second))
            and not (category == "no_data" and any(second in period for period in self.blind))
        ]


def host_of(name):
    return name.partition("/")[0]
