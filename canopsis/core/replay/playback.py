"""Plays past events through a simulation, and collects the pages that it sends."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from math import floor, inf
from typing import NamedTuple

from canopsis.core.alarms.alarm import Alarm
from canopsis.core.dry_run.configuration import SiteConfiguration
from canopsis.core.dry_run.sender import SentMessage
from canopsis.core.dry_run.simulation import Simulation
from canopsis.core.dry_run.stored_alarms import read_facts
from canopsis.core.dry_run.worker import ReadEntity, StoredEntity
from canopsis.core.notifications.messages.context import Occasion, split_context
from canopsis.core.notifications.messages.message_status import needs_attention
from canopsis.core.notifications.paging.log import OWN_NOTIFIER
from canopsis.core.replay.history import PastEvent
from canopsis.core.subject import entity_label


class PlayedPage(NamedTuple):
    """A message that asks its recipient to act. ``destination`` is empty for a rule with its own notifier."""

    at: float
    destination: str
    contact: str
    rule: str
    occasion: Occasion


@dataclass(slots=True)
class PlayedAlarm:
    """What became of a stored alarm in a playback.

    Attributes:
        is_stored: False for an alarm that only the playback has opened.
        alone_at: When it first failed without a window, a delay or a cause that holds it back.
        held_by: What last held it back: ``maintenance``, ``delay`` or ``group``.
        held_detail: That window, or the name of the cause.
        has_followed_similar: Whether it has been listed under a similar alert. It shares their pages from then on.
    """

    entity_id: str
    opened: float
    resolved: float = inf
    is_stored: bool = True
    pages: list[PlayedPage] = field(default_factory=list)
    alone_at: float = inf
    held_by: str = ""
    held_detail: str = ""
    has_followed_similar: bool = False

    @property
    def name(self) -> str:
        return entity_label(self.entity_id)


class Playback:
    """One configuration, run over the past. Call ``play`` for each event in order, and then ``finish``.

    Attributes:
        alarms: By the id of the stored alarm.
    """

    def __init__(
        self, configuration: SiteConfiguration, start: float, read_entity: ReadEntity = lambda _id: StoredEntity()
    ) -> None:
        self.configuration = configuration
        self.alarms: dict[str, PlayedAlarm] = {}
        self._simulation = Simulation(configuration, read_entity, start)
        self._newest: dict[str, PlayedAlarm] = {}
        self._by_simulated_id: dict[str, PlayedAlarm] = {}

    def play(self, past: PastEvent) -> None:
        simulation = self._simulation
        # A site groups and pages about once a second, so the events of one second are settled together.
        if floor(past.at) > simulation.now:
            self._run_until(past.at)
        if past.at > simulation.now:
            simulation.advance(past.at)
        if (alarm := past.opens) is not None:
            played = PlayedAlarm(alarm.entity_id, alarm.created, alarm.resolved or inf)
            self.alarms[alarm.id] = self._newest[alarm.entity_id] = played
            simulation.worker.set_past_facts(alarm.entity_id, read_facts(alarm))
        simulation.receive_logged(past.event)

    def finish(self, until: float) -> None:
        self._run_until(until)

    def _run_until(self, until: float) -> None:
        simulation = self._simulation
        self._settle()
        while (due_at := simulation.next_due_at) <= until:
            simulation.advance(max(due_at, simulation.now))
            self._settle()

    def _settle(self) -> None:
        simulation = self._simulation
        messages = simulation.settle()
        for alarm_id in simulation.updated_ids:
            self._note_state(simulation.worker.alarms[alarm_id])
        simulation.updated_ids.clear()
        self._note_pages(messages)
        self._note_pages(simulation.forget_finished())

    def _note_state(self, alarm: Alarm) -> None:
        played = self._by_simulated_id.get(alarm.id)
        if played is None:
            played = self._newest.get(alarm.entity_id)
            if played is None or played.resolved < alarm.created:
                played = self.alarms[alarm.id] = PlayedAlarm(alarm.entity_id, alarm.created, is_stored=False)
            self._by_simulated_id[alarm.id] = played
        if not alarm.open or not alarm.state:
            return
        if alarm.maintenance is not None:
            played.held_by, played.held_detail = "maintenance", alarm.maintenance.reason or alarm.maintenance.window
        elif alarm.pending_until is not None:
            played.held_by, played.held_detail = "delay", ""
        elif alarm.cause is not None:
            played.held_by, played.held_detail = "group", alarm.cause.name
            played.has_followed_similar |= not alarm.cause_id
        elif not played.has_followed_similar:
            played.alone_at = min(played.alone_at, self._simulation.now)

    def _note_pages(self, messages: Iterable[SentMessage]) -> None:
        for entry, snapshot in messages:
            alert, context = split_context(snapshot)
            if needs_attention(alert, entry.happened, context):
                destination = "" if entry.destination == OWN_NOTIFIER else entry.receiver
                page = PlayedPage(entry.at, destination, context.contact, entry.rule, entry.occasion)
                self._by_simulated_id[entry.alarm_id].pages.append(page)
