"""Plans membership changes of a MongoDB replica set, or explains why a change is unsafe. No I/O.

The order of hosts in the inventory does not matter: an existing set is detected on any of them.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

MAX_VOTING_MEMBERS = 7
RECOVERY_ADVICE = "when a majority is lost for good: playbooks/recover.yml"


@dataclass(frozen=True)
class Member:
    """The observed state of one mongod that is, or should be, a member of the replica set."""

    address: str
    reachable: bool = True
    set_name: str = ""  # Empty while it is in no set.
    set_id: str = ""  # Known only if the administrator can log in.
    config: tuple[str, ...] = ()  # Addresses of all members; empty while it is in no set.
    state: str = ""
    writable: bool = False
    voteless: tuple[str, ...] = ()  # Members that have no vote yet; known only if the administrator can log in.
    known_as: str = ""  # Its own address in the set's configuration.
    holds: bool = False  # The site's administrator account exists on it.
    newest: tuple[int, int, int] = (0, 0, 0)  # Optime of its last write: term, seconds, increment.
    wanted: bool = True  # It is in the inventory.

    @property
    def well(self) -> bool:
        """Whether the member is reachable and has all the data, as primary or secondary."""
        return self.reachable and self.state in ("PRIMARY", "SECONDARY")


@dataclass(frozen=True)
class Step:
    """One operation on a replica set member.

    The actions are ``initiate``, ``add`` (without a vote, until it has synced), ``vote``, ``await`` (its initial sync),
    ``step down``, ``remove`` and ``force`` (reconfigure the set to contain only ``members``).
    """

    action: str
    address: str
    through: str = ""
    members: tuple[str, ...] = ()

    @property
    def changes(self) -> bool:
        """Whether the step changes the replica set, rather than only waiting."""
        return self.action != "await"

    def text(self) -> str:
        rest = f" (through {self.through})" if self.through else ""
        return f"{self.action} {self.address}{rest}" + (f" with {', '.join(self.members)}" if self.members else "")


@dataclass(frozen=True)
class Plan:
    """The ordered steps of a replica set change, or the reason why the change is unsafe."""

    steps: tuple[Step, ...] = ()
    refusal: str = ""
    notes: tuple[str, ...] = field(default=())  # Problems that the plan leaves alone.


def choose_acting_host(observed: Sequence[Member], actors: Sequence[str]) -> str:
    """Return which of the ``actors``, the members in this Ansible run, applies the changes to the replica set.

    The primary is preferred, because only its host can create the first administrator. Otherwise it is the address that
    sorts first.
    """
    primary = _primary(observed)
    return primary.address if primary and primary.address in actors else min(actors)


def plan(set_name: str, observed: Sequence[Member], here: str = "") -> Plan:
    """Return the plan that joins all members into one replica set. A new set is initiated on ``here``."""
    initiated = [member for member in observed if member.set_name]
    refusal = (
        _check_set_name(set_name, initiated)
        or _check_addresses(initiated)
        or _check_single_set(set_name, initiated)
        or _check_safe_to_initiate(observed, initiated)
    )
    if refusal:
        return Plan(refusal=refusal)
    if not initiated:
        return _plan_new_set(observed, here)
    primary = _primary(observed)
    return _plan_growth(observed, primary) if primary else Plan(refusal=_describe_missing_primary(initiated, observed))


def _primary(observed: Sequence[Member]) -> Member | None:
    return next((member for member in observed if member.writable), None)


def _check_set_name(set_name: str, initiated: Sequence[Member]) -> str:
    foreign = [member for member in initiated if member.set_name != set_name]
    if not foreign:
        return ""
    return (
        f"{foreign[0].address} is in the replica set {foreign[0].set_name}, not {set_name}: "
        "take it out of that set or change mongodb_replica_set"
    )


def _check_addresses(initiated: Sequence[Member]) -> str:
    for member in initiated:
        if member.known_as and member.known_as != member.address:
            return (
                f"the set knows {member.address} as {member.known_as}: put that address back (canopsis_address, "
                f"canopsis_mongodb_port), or remove {member.known_as} by playbooks/remove-host.yml, wipe its data path "
                "and run site.yml again"
            )
    return ""


def _check_single_set(set_name: str, initiated: Sequence[Member]) -> str:
    """Return an error if the members form two sets, detected by set id or by members unknown to each other."""
    set_ids = {member.set_id for member in initiated if member.set_id}
    unknown_to_each_other = (
        one.address not in other.config and other.address not in one.config for one in initiated for other in initiated
    )
    if len(set_ids) <= 1 and not any(unknown_to_each_other):
        return ""
    sets = ", ".join(f"{member.address} ({member.set_id or ' '.join(member.config)})" for member in initiated)
    return f"two different sets called {set_name}: {sets}; wipe the data path of the members to discard"


def _check_safe_to_initiate(observed: Sequence[Member], initiated: Sequence[Member]) -> str:
    """Return an error if initiating a set is unsafe, because a member is unreachable or already has data."""
    if initiated:
        return ""
    unreachable = [member.address for member in observed if not member.reachable]
    if unreachable:
        return f"no set exists and {', '.join(unreachable)} cannot be reached: start them first"
    with_data = [member.address for member in observed if member.holds]
    if with_data:
        return f"{', '.join(with_data)} has a site's users but no set: see var/log/mongodb.log, or wipe its data path"
    return ""


def _describe_missing_primary(initiated: Sequence[Member], observed: Sequence[Member]) -> str:
    known = sorted({address for member in initiated for address in member.config})
    well = {member.address for member in observed if member.well}
    down = [address for address in known if address not in well]
    return (
        f"the set has no primary, {len(known) - len(down)} of {len(known)} members are healthy: bring back a majority "
        f"of its members first ({', '.join(down) or 'see their logs'}); {RECOVERY_ADVICE}"
    )


def _plan_new_set(observed: Sequence[Member], here: str) -> Plan:
    addresses = sorted(member.address for member in observed)
    seed = here if here in addresses else addresses[0]
    others = [address for address in addresses if address != seed]
    return Plan(
        steps=(Step("initiate", seed), *_additions(others, seed, MAX_VOTING_MEMBERS - 1)),
        notes=_warn_if_even(len(addresses)),
    )


def _additions(addresses: Sequence[str], primary: str, votes: int) -> list[Step]:
    """Return the steps that add members one by one, because MongoDB allows only one voting change at a time."""
    steps = []
    for number, address in enumerate(addresses):
        steps.append(Step("add", address, primary))
        steps += [Step("vote", address, primary)] if number < votes else []
    return steps


def _plan_growth(observed: Sequence[Member], primary: Member) -> Plan:
    reachable = sorted((m for m in observed if m.wanted and m.reachable), key=lambda member: member.address)
    known = primary.config
    free_votes = MAX_VOTING_MEMBERS - len(primary.config) + len(primary.voteless)
    unsynced = [m.address for m in reachable if m.address in known and not m.well and m.address not in primary.voteless]
    awaiting_vote = [m.address for m in reachable if m.address in primary.voteless][: max(free_votes, 0)]
    missing = [m.address for m in reachable if m.address not in known]
    steps = (
        *(Step("await", address) for address in unsynced),
        *(Step("vote", address, primary.address) for address in awaiting_vote),
        *_additions(missing, primary.address, free_votes - len(awaiting_vote)),
    )
    notes = (*_describe_unchanged_members(observed, known), *_warn_if_even(len(known) + len(missing)))
    return Plan(steps=steps, notes=notes)


def _describe_unchanged_members(observed: Sequence[Member], known: Sequence[str]) -> list[str]:
    wanted = {member.address for member in observed if member.wanted}
    down = [member.address for member in observed if member.wanted and not member.reachable]
    return [
        *(
            f"{address} is still a member but in no inventory group; playbooks/remove-host.yml removes it"
            for address in sorted(set(known) - wanted)
        ),
        *(f"{address} does not answer; it is left as it is" for address in sorted(down) if address in known),
        *(f"{address} does not answer; the next run adds it" for address in sorted(down) if address not in known),
    ]


def _warn_if_even(members: int) -> tuple[str, ...]:
    if members % 2:
        return ()
    return (f"{members} members: an even number tolerates no more failures than {members - 1}",)


def plan_expulsion(expelled: Sequence[str], observed: Sequence[Member]) -> Plan:
    """Return the plan that removes members from the replica set: unhealthy ones first, the primary last."""
    primary = _primary(observed)
    if primary is None:
        return Plan(refusal=_describe_missing_primary([member for member in observed if member.set_name], observed))
    leaving = [address for address in expelled if address in primary.config]
    refusal = _check_quorum(leaving, observed, primary)
    if refusal or not leaving:
        return Plan(refusal=refusal)
    well = {member.address for member in observed if member.well}
    ordered = sorted(set(leaving), key=lambda address: (address == primary.address, address in well, address))
    steps = [Step("remove", address) for address in ordered]
    if primary.address in leaving:
        steps.insert(-1, Step("step down", primary.address))
    return Plan(steps=tuple(steps))


def _check_quorum(leaving: Sequence[str], observed: Sequence[Member], primary: Member) -> str:
    """Return an error if the removal would leave no voting member, or no healthy majority."""
    staying = [address for address in primary.config if address not in leaving]
    voters = [address for address in staying if address not in primary.voteless]
    well = {member.address for member in observed if member.well}
    dead = [address for address in voters if address not in well]
    if leaving and not voters:
        return f"{', '.join(leaving)} would remove the last voting member: add another host first"
    majority_is_healthy = len(voters) - len(dead) > len(voters) // 2
    if leaving and not majority_is_healthy:
        return (
            f"without {', '.join(leaving)} only {len(voters) - len(dead)} of {len(voters)} voters are healthy: "
            f"bring back {', '.join(dead)} first, or remove them too"
        )
    return ""


def plan_recovery(observed: Sequence[Member]) -> Plan:
    """Return the plan that recovers from a lost majority by forcing a new set of the surviving members.

    The survivor with the newest data applies the new configuration.
    """
    initiated = [member for member in observed if member.set_name]
    primary = _primary(observed)
    if primary and leads_a_minority(observed):
        return Plan(refusal=f"{primary.address} has not stepped down yet, and has lost its majority: run this again")
    if primary:
        return Plan(notes=("the set has a primary; there is nothing to recover",))
    if not initiated:
        return Plan(refusal="no member of a set responds: start one first, or run site.yml for a new set")
    refusal = (
        _check_addresses(initiated)
        or _check_single_set(initiated[0].set_name, initiated)
        or _check_majority_lost(initiated)
    )
    if refusal:
        return Plan(refusal=refusal)
    synced = [member for member in initiated if member.well]
    if not synced:
        return Plan(refusal=f"no member that answers has complete data ({_names(initiated)}): see var/log/mongodb.log")
    newest = max(synced, key=lambda member: (member.newest, member.address))
    kept = tuple(sorted(member.address for member in initiated))
    lost = sorted(set(newest.config) - set(kept))
    notes = tuple(f"{address} is dropped; wipe its data path, then run site.yml" for address in lost)
    return Plan(steps=(Step("force", newest.address, members=kept),), notes=notes)


def leads_a_minority(observed: Sequence[Member]) -> bool:
    """Return whether the primary has lost its majority, in which case it steps down within seconds."""
    alive, voters = _votes([member for member in observed if member.set_name])
    return bool(_primary(observed)) and len(alive) <= len(voters) // 2


def _votes(initiated: Sequence[Member]) -> tuple[list[str], set[str]]:
    """Return the addresses of the reachable voting members, and of all voting members."""
    voteless = {address for member in initiated for address in member.voteless}
    voters = {address for member in initiated for address in member.config} - voteless
    return [member.address for member in initiated if member.address in voters], voters


def _check_majority_lost(initiated: Sequence[Member]) -> str:
    alive, voters = _votes(initiated)
    if len(alive) <= len(voters) // 2:
        return ""
    return f"{len(alive)} of {len(voters)} voters respond, enough to elect a primary: see the log of {alive[0]}"


def _names(members: Sequence[Member]) -> str:
    return ", ".join(member.address for member in members)


@dataclass(frozen=True)
class Account:
    """A MongoDB user with its roles, each as ``role@database``. Its password is checked separately, by a login."""

    name: str
    roles: tuple[str, ...]


def plan_accounts(
    wanted: Sequence[Account], present: Sequence[Account], refused: Sequence[str]
) -> list[tuple[str, str]]:
    """Return ``(action, name)`` for each change that MongoDB users need: ``create``, ``password`` or ``roles``.

    ``refused`` lists the users that could not log in with their desired password.
    """
    roles = {account.name: set(account.roles) for account in present}
    steps = []
    for account in wanted:
        if account.name not in roles:
            steps.append(("create", account.name))
            continue
        if account.name in refused:
            steps.append(("password", account.name))
        if roles[account.name] != set(account.roles):
            steps.append(("roles", account.name))
    return steps
