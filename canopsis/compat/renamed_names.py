"""The classes, functions and constants that earlier releases offered under another name."""

from __future__ import annotations

from collections.abc import Sequence

_ALIASES = (
    ("api.http.endpoints", "Thing:ItemLookup"),
    ("core.decoding.envelope", "MOST_DECISIONS:MAX_DECISIONS Sealed:WrappedEvent"),
    ("core.rules.rule_set", "Kind:RuleKind"),
    ("notifiers.http_call", "Answer:HttpResponse"),
    ("notifiers.notifier", "Ticketed:TicketReceipt"),
    ("notifiers.tickets.desk", "Desk:TicketClient PrioritizingDesk:PrioritizingTicketClient"),
    ("runtime.contract", "Message:InternalMessage Raw:RawMessage Outgoing:Publication Dead:RejectedMessage"),
    ("runtime.manifest", "Place:ChainPosition"),
    ("sources.webhook", "ByRule:RuleOutput Arrival:WebhookRequest"),
)
"""Each row has a public module, and names as ``old:new``. These old names work without a warning."""

_RENAMES = (
    ("api.handlers.rule_trials", "TrialRoute:DryRunRoute TrialBody:DryRunRequest Few:DryRunItems"),
    ("api.handlers.rule_trials", "MOST_TRIED:MAX_DRY_RUN_ITEMS"),
    ("store.access.login_attempts", "Rule:BackoffPolicy Found:ThrottleState"),
    ("store.access.login_attempts", "failed:count_failure"),
    ("store.alarm_changes", "News:ChangedAlarms before:position_before follow:+follow_alarms"),
    ("store.alarm_steps", "before:read_older_steps made_by:+steps_made_by"),
    ("store.alarms", "Standing:OpenAlarmCount whole:get_with_steps standing:summaries_by_ids"),
    ("store.alarms", "for_grouping:open_with_fields perhaps_mistimed:with_timers end_renamed:expire_renamed"),
    ("store.alarms", "standing_by_state:count_open_by_state meets:compile_matcher may_meet:compile_immutable_matcher"),
    ("store.alarms", "drop_moved_indexes:+drop_retired_alarm_indexes"),
    ("store.alarms", "coverable:find_for_windows due:find_due listed:list_by_ids matching:matching_ids"),
    ("store.alarms", "selected:scoped_filter"),
    ("store.backup.load", "Target:RestoreTarget look:inspect_target"),
    ("store.backup.parts", "packed:pack_documents"),
    ("store.coordination.idempotency_keys", "Answer:StoredResponse"),
    ("store.coordination.marks", "passed:drained_writes waiting:undrained_queues"),
    ("store.coordination.tasks", "sent:mark_sent"),
    ("store.entities", "and_hosts:with_host_ids"),
    ("store.entities", "known:by_ids matching:scoped_filter"),
    ("store.entity_timers", "Progress:SilenceJobProgress advanced:progress_update heirs:inheriting_entities"),
    ("store.entity_timers", "heard:record_event woken:wake_connector_entities looked_at:updates_if_unchanged"),
    ("store.entity_timers", "due:find_due removed:removal_write"),
    ("store.history.event_log", "behind:entity_values_after whole_behind:segments_after values_behind:values_after"),
    ("store.history.event_log", "shown:show_event"),
    ("store.history.segments", "hours_of_id:+hours_of_id"),
    ("store.history.segments", "merged:merge_documents"),
    ("store.inventory.edits", "Terms:EditOptions"),
    ("store.lists.folding", "behind:grouped_under_pattern lines:without_followers"),
    ("store.lists.members", "narrowed:narrow_scope"),
    ("store.live_rules", "Asking:StoreAccess"),
    ("store.maintenance.coverage", "covered:find_covered missing:unknown_ids"),
    ("store.maintenance.windows", "When:TimeFilter perhaps_covering:+windows_perhaps_covering"),
    ("store.maintenance.windows", "overlapping:find_overlapping"),
    ("store.metrics", "aggregated:aggregate_points"),
    ("store.mongo.client", "refusal_of:rejection_reason is_away:is_transient"),
    ("store.mongo.field_names", "escaped:escape_keys unescaped:unescape_keys"),
    ("store.mongo.narrowing", "narrowed:build_prefilter"),
    ("store.mongo.pages", "text:encode_cursor place:decode_cursor behind:after_cursor"),
    ("store.mongo.query", "free:allow_any_size reached:restrict_to_scope held:scope_expression"),
    ("store.mongo.query", "given:build_filter"),
    ("store.mongo.write", "Written:WriteCounts"),
    ("store.news", "posted:insert_entry unsettled:pending_since_update"),
    ("store.news", "unread:read_oldest"),
    ("store.notices", "due:+due_notices members:+notice_members"),
    ("store.notices", "saved:build_upsert"),
    ("store.notifications", "Claimed:ClaimedNotification told:notified_pairs again:schedule_retry"),
    ("store.notifications", "lone_alarm:+lone_alarm sent:+mark_one_sent"),
    ("store.notifications", "failed:mark_failed waiting:build_insert"),
    ("store.outbox.digests", "Waiting:DigestCandidate Unsent:PendingDigest"),
    ("store.outbox.digests", "foldable:find_candidates unsent:find_pending"),
    ("store.outbox.lanes", "Held:LaneLock take:+take_lane release:+release_lane"),
    ("store.outbox.tickets", "News:TicketAnnouncement Tracked:TicketState"),
    ("store.outbox.tickets", "announced:published_update unannounced:pending_events"),
    ("store.rules", "Stored:RuleStore written:without_metadata adopt_first_form:migrate_filter_rules"),
    ("store.rules", "fill_in_order:add_default_order"),
    ("store.rules", "changed:read_if_changed guarded:guarded_write unusable:find_unusable"),
    ("store.views", "obstacles:creation_errors"),
    ("store.views", "shared:read_shared"),
)
"""Each row has a module's name in 5e6e166, which offered all store functions to engines, and names as ``old:new``.

The new name is in the same module. With ``+``, it is in ``store_functions.py``.
"""


def _by_module(rows: Sequence[tuple[str, str]]) -> dict[str, dict[str, str]]:
    by_module: dict[str, dict[str, str]] = {}
    for module, names in rows:
        for name in names.split():
            old, _, new = name.partition(":")
            by_module.setdefault(f"canopsis.{module}", {})[old] = new
    return by_module


ALIASES = _by_module(_ALIASES)
RENAMED = _by_module(_RENAMES)
