"""Keeps the import paths and the function names of earlier releases working. Using one gives a DeprecationWarning."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Sequence
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType

_MOVES = (
    ("", "", "heap:malloc_tuning lines:log_format whole_files:atomic_files"),
    ("", "outbound", "deadline http_client idle_connections outbound_proxy:proxy timers"),
    ("api", "api.access", "account:login_logout keys:api_keys passwords:password_change redirects:login_redirects"),
    ("api", "api.alarms", "actions bulk:bulk_actions"),
    ("api", "api.backend", "breaker:circuit_breaker broker counting:rule_counts database ports:interfaces readiness"),
    ("api", "", "sharing:call_batcher"),
    ("api", "api.compatibility", "former:legacy_formats"),
    ("api", "api.events", "intake"),
    ("api", "api.http", "arguments audit body cors crud endpoints etags idempotency problems:error_responses"),
    ("api", "api.http", "responses"),
    ("api", "api.reference", "index openapi reader:html_page schemas"),
    ("api", "api.server", "access_log refusals:protocol_errors traffic worker"),
    ("api", "api.status", "health"),
    ("api.auth", "api.auth", "lookups:cache outside:external_users roles:permissions same_site:csrf uses:key_usage"),
    ("api.auth", "api.auth", "watch:server_health ways:login_methods"),
    ("api.auth", "api.auth.providers", "authkey basic cas directory:ldap_connection fetch header issuer:oidc_issuer"),
    ("api.auth", "api.auth.providers", "ldap local oidc"),
    ("api.auth", "api.backend", "cache"),
    ("api.backend", "", "batcher:call_batcher"),
    ("api.backend", "api.backend", "errand:background_call"),
    ("api.config", "api.config_as_code", "exporting planning sections writing"),
    ("api.handlers", "api.access", "api_keys login_logout login_redirects password_change"),
    ("api.handlers", "api.alarms", "alarm_actions:actions bulk_actions"),
    ("api.handlers", "api.compatibility", "label_matchers legacy_formats silences"),
    ("api.handlers", "api.events", "event_intake:intake"),
    ("api.handlers", "api.rules", "rule_trials:dry_runs rules:crud"),
    ("api.handlers", "api.status", "health"),
    ("api.handlers.causes", "api.grouping", "members"),
    ("api.handlers.inventory", "api.entities", "comments exports facts imports"),
    ("api.handlers.maintenance", "api.compatibility", "entity_patterns pbehaviors silence_windows snoozes"),
    ("api.handlers.maintenance", "api.maintenance", "calendars preview windows"),
    ("api.handlers.notifying", "api.notifications", "by_hand:manual_send notifier_settings references sample_message"),
    ("api.handlers.notifying", "api.notifications", "why"),
    ("api.handlers.on_call", "api.on_call", "calendars rotas"),
    ("api.http", "api", "compression masking"),
    ("api.notifications", "api.alarms", "manual_send"),
    ("api.resources", "api.access", "audit:audit_routes roles:roles_routes sessions:sessions_routes"),
    ("api.resources", "api.access", "users:users_routes"),
    ("api.resources", "api.alarms", "alarms:routes views:views_routes"),
    ("api.resources", "api.compatibility", "alertmanager:alertmanager_routes legacy:legacy_routes v4:v4_routes"),
    ("api.resources", "api.config_as_code", "config:config_routes"),
    ("api.resources", "api.console", "console:routes"),
    ("api.resources", "api.entities", "entities:routes"),
    ("api.resources", "api.event_filter", "event_filters:event_filters_routes"),
    ("api.resources", "api.events", "dead_letters:dead_letters_routes events:routes metrics:metrics_routes"),
    ("api.resources", "api.events", "sources:sources_routes"),
    ("api.resources", "api.maintenance", "availability:availability_routes"),
    ("api.resources", "api.mappers", "mappers:routes"),
    ("api.resources", "api.notifications", "notification_rules:notification_rules_routes notifications:routes"),
    ("api.resources", "api.rules", "tables:tables_routes"),
    ("api.resources", "api.status", "prometheus:prometheus_routes status:routes"),
    ("api.resources.access", "api.access", "audit:audit_routes roles:roles_routes sessions:sessions_routes"),
    ("api.resources.access", "api.access", "users:users_routes"),
    ("api.resources.compatibility", "api.compatibility", "alertmanager:alertmanager_routes legacy:legacy_routes"),
    ("api.resources.compatibility", "api.compatibility", "v4:v4_routes"),
    ("api.resources.on_call", "api.on_call", "contacts:contacts_routes on_call:routes rotas:rotas_routes"),
    ("api.resources.rules", "api.alarms", "delay_rules:delay_rules_routes flapping_rules:flapping_rules_routes"),
    ("api.resources.rules", "api.entities", "heartbeats:heartbeats_routes silence_rules:silence_rules_routes"),
    ("api.resources.rules", "api.event_filter", "event_filters:event_filters_routes"),
    ("api.resources.rules", "api.grouping", "grouping_rules:grouping_rules_routes"),
    ("api.resources.rules", "api.maintenance", "maintenance_windows:maintenance_windows_routes"),
    ("api.resources.rules", "api.mappers", "mappers:routes"),
    ("api.resources.rules", "api.notifications", "mail_servers:mail_servers_routes"),
    ("api.resources.rules", "api.notifications", "notification_rules:notification_rules_routes"),
    ("api.resources.rules", "api.notifications", "receivers:receivers_routes"),
    ("api.resources.rules", "api.rules", "tables:tables_routes"),
    ("api.server", "api", "limits"),
    ("api.stream", "api.alarms", "endpoint:stream_endpoint"),
    ("cli", "cli", "trail:audit_trail"),
    ("cli.access", "cli", "accounts audit audit_trail key role user"),
    ("cli.admin", "cli", "backup config config_as_code doctor engine forecast migrate prove receivers restore status"),
    ("cli.admin", "cli", "support_bundle version"),
    ("cli.daily", "cli", "act alarms api availability check dead_letters entities heartbeat on_call rules ticket"),
    ("cli.daily.maintenance", "cli.maintenance", "planning reports times verbs where"),
    ("cli.daily.why", "cli.why", "command texts"),
    ("core", "core.alarms", "alarm change steps"),
    ("core", "core.decoding", "envelope normalise plain:fast_path"),
    ("core", "core.entities", "entity perimeter:scope"),
    ("core", "core.events", "body:json_body event extra:extra_fields fields identity:duplicates"),
    ("core", "core.events", "moments:timestamps notes:warnings perfdata plugin:plugin_output"),
    ("core", "core.lifecycle", "alert timers"),
    ("core", "core.mappers", "jsonpath"),
    ("core", "core.matching", "pattern regex search"),
    ("core", "core.rules", "template"),
    ("core.alarms", "core", "lifecycle status"),
    ("core.alarms", "core.lifecycle", "alert circumstances timers"),
    ("core.config", "core.config_as_code", "differences items plan references yaml_text"),
    ("core.entities", "core", "facts subject"),
    ("core.event_types.causes", "core.event_types", "group regroup"),
    ("core.event_types.entities", "core.event_types", "changes:entity_changes downtime noevents"),
    ("core.event_types.people", "core.event_types", "assign"),
    ("core.events", "core.decoding", "envelope fast_path normalise"),
    ("core.limits", "core.forecasts", "forecast trend"),
    ("core.maintenance", "core.maintenance", "reach:scope_check"),
    ("core.notifying", "core.notifications", "wording"),
    ("core.notifying", "core.on_call", "addresses"),
    ("core.rules", "core", "role"),
    ("core.rules", "core.event_filter", "actions draft event_filter:rule"),
    ("core.rules", "core.grouping", "grouping:rule"),
    ("core.rules", "core.mappers", "jsonpath mapper:rule mapping"),
    ("core.rules", "core.matching", "gates:preconditions index"),
    ("core.rules", "core.notifications", "mail_server"),
    ("core.rules", "core.rules", "kernel:rule_set"),
    ("core.rules.notifying", "core.notifications", "receiver"),
    ("core.rules.notifying", "core.on_call", "contact rota"),
    ("core.rules.timing", "core.alarms", "delay:delay_rule flapping:flapping_rule"),
    ("core.rules.timing", "core.entities", "heartbeat silence:silence_rule"),
    ("core.rules.timing", "core.maintenance", "maintenance_window"),
    ("core.why", "core.notifications.why", "explanation findings forecast rules_met:applied_rules summary"),
    ("core.why", "core.notifications.why", "trial:dry_run"),
    ("engines", "engines.alarm", "alarm_past:history alarm_writes:writes"),
    ("engines.context", "engines.context", "hearing:last_seen memory:entity_cache watching:silence_monitor"),
    ("engines.notification_sender", "engines.notification_sender", "turns:delivery"),
    ("notifiers", "", "deadline"),
    ("ops", "formats", "reading:event_files"),
    ("ops", "ops", "brokerctl:rabbitmqctl pluginrun:plugin_runner"),
    ("ops", "ops.client", "apiclient sending walk:pagination"),
    ("ops", "ops.config_files", "check config:files explain ini kinds:value_types model"),
    ("ops", "ops.host", "daemon foreign:system_service keeper orphans probes processes programs services"),
    ("ops", "ops.host", "site:hypcontrol supervisor"),
    ("ops", "client", "plugin_runner"),
    ("ops", "ops.config_files", "settings"),
    ("ops.backup", "ops.config_files", "settings:backup_settings"),
    ("ops.backup.remote", "ops.backup.remote", "place:base"),
    ("ops.client", "cli", "config:config_client"),
    ("ops.client", "client", "apiclient pagination sending settings spool"),
    ("ops.configuration", "ops.config_files", "check explain files ini model value_types"),
    ("ops.formats", "formats", "config_files:config_as_code event_files yaml12"),
    ("ops.limits", "ops.forecasts", "certificates gauges history watch"),
    ("ops.prove", "ops.prove", "acts:operator_actions strikes:outages"),
    ("ops.prove", "prove", "alarm bulk compare explain model observe operator_actions outages plan report run sender"),
    ("runtime", "runtime", "safe:write_retry"),
    ("runtime", "runtime.messages", "intake letters:dead_letters outbox rest:pacing trials:poison_messages"),
    ("runtime", "runtime.monitoring", "bysource:source_counters counters health selfmetrics:own_metrics"),
    ("runtime", "runtime.partitions", "fence sharing:assignment"),
    ("store", "store", "news:change_feed"),
    ("store", "store.access", "accounts attempts:login_attempts audit departures:login_states sessions users"),
    ("store", "store.alarms", "alarm_changes:changes alarm_steps:steps changes"),
    ("store", "store.coordination", "answers:idempotency_keys fences leases tasks trials:poison_messages"),
    ("store", "store.entities", "entity_timers:timers"),
    ("store", "store.history", "event_log events former_log:legacy_log segments"),
    ("store", "store.mongo", "client keys:field_names operations pages query settings write"),
    ("store", "store.notifications", "notices"),
    ("store.coordination", "store", "forecasts"),
    ("store.coordination", "store.mongo", "fences"),
    ("store.inventory", "store.entities", "comments edits exports plans staging"),
    ("store.lists", "store.alarms", "folding groups:counts"),
    ("store.lists", "store.entities", "members"),
    ("store.mongo", "store.mongo", "figures:statistics narrowing:prefilter"),
    ("store.mongo", "store", "migrations"),
    ("store.mongo", "store", "expiry"),
    ("store.outbox", "store.notifications", "about_alarm digests lanes tickets"),
    ("transport", "transport", "names:dns stamps:timestamps table:header_table"),
)
"""Each row has the old package, the new package, and the modules as ``name`` or ``old:new``."""

_RENAMES = (
    ("api.handlers.rule_trials", "TrialRoute:DryRunRoute TrialBody:DryRunRequest Few:DryRunItems"),
    ("api.handlers.rule_trials", "MOST_TRIED:MAX_DRY_RUN_ITEMS"),
    ("store.access.login_attempts", "Rule:BackoffPolicy Found:ThrottleState"),
    ("store.alarm_changes", "News:ChangedAlarms before:position_before follow:+follow_alarms"),
    ("store.alarm_steps", "before:read_older_steps made_by:+steps_made_by"),
    ("store.alarms", "Standing:OpenAlarmCount whole:get_with_steps standing:summaries_by_ids"),
    ("store.alarms", "for_grouping:open_with_fields perhaps_mistimed:with_timers end_renamed:expire_renamed"),
    ("store.alarms", "standing_by_state:count_open_by_state meets:compile_matcher may_meet:compile_immutable_matcher"),
    ("store.alarms", "drop_moved_indexes:+drop_retired_alarm_indexes"),
    ("store.backup.load", "Target:RestoreTarget look:inspect_target"),
    ("store.coordination.idempotency_keys", "Answer:StoredResponse"),
    ("store.entities", "and_hosts:with_host_ids"),
    ("store.entity_timers", "Progress:SilenceJobProgress advanced:progress_update heirs:inheriting_entities"),
    ("store.entity_timers", "heard:record_event woken:wake_connector_entities looked_at:updates_if_unchanged"),
    ("store.history.event_log", "behind:entity_values_after whole_behind:segments_after values_behind:values_after"),
    ("store.history.segments", "hours_of_id:+hours_of_id"),
    ("store.inventory.edits", "Terms:EditOptions"),
    ("store.lists.folding", "behind:grouped_under_pattern lines:without_followers"),
    ("store.live_rules", "Asking:StoreAccess"),
    ("store.maintenance.windows", "When:TimeFilter perhaps_covering:+windows_perhaps_covering"),
    ("store.mongo.client", "refusal_of:rejection_reason is_away:is_transient"),
    ("store.mongo.pages", "text:encode_cursor place:decode_cursor behind:after_cursor"),
    ("store.mongo.query", "free:allow_any_size reached:restrict_to_scope held:scope_expression"),
    ("store.mongo.write", "Written:WriteCounts"),
    ("store.news", "posted:insert_entry unsettled:pending_since_update"),
    ("store.notices", "due:+due_notices members:+notice_members"),
    ("store.notifications", "Claimed:ClaimedNotification told:notified_pairs again:schedule_retry"),
    ("store.notifications", "lone_alarm:+lone_alarm sent:+mark_one_sent"),
    ("store.outbox.digests", "Waiting:DigestCandidate Unsent:PendingDigest"),
    ("store.outbox.lanes", "Held:LaneLock take:+take_lane release:+release_lane"),
    ("store.outbox.tickets", "News:TicketAnnouncement Tracked:TicketState"),
    ("store.rules", "Stored:RuleStore written:without_metadata adopt_first_form:migrate_filter_rules"),
    ("store.rules", "fill_in_order:add_default_order"),
    ("store.views", "obstacles:creation_errors"),
)
"""Each row has a module's name in 5e6e166, which offered all store functions to engines, and names as ``old:new``.

The new name is in the same module. With ``+``, it is in ``store_functions.py``.
"""


def _full_name(package: str, module: str) -> str:
    return f"canopsis.{package}.{module}" if package else f"canopsis.{module}"


_NEXT_NAME = {
    _full_name(old, name.partition(":")[0]): _full_name(new, name.rpartition(":")[2])
    for old, new, names in _MOVES
    for name in names.split()
}


def _current_name(module: str) -> str:
    return _current_name(_NEXT_NAME[module]) if module in _NEXT_NAME else module


MOVED = {old: _current_name(old) for old in _NEXT_NAME}


def _renamed_by_module() -> dict[str, dict[str, str]]:
    found: dict[str, dict[str, str]] = {}
    for module, names in _RENAMES:
        for name in names.split():
            old, _, new = name.partition(":")
            found.setdefault(f"canopsis.{module}", {})[old] = new
    return found


RENAMED = _renamed_by_module()


def _get_former_name(module: str, name: str) -> object:
    """Serve as the ``__getattr__`` of a module in RENAMED. Raises AttributeError."""
    current = MOVED.get(module, module)
    successor = RENAMED[module].get(name)
    if successor is None:
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    if successor.startswith("+"):
        warnings.warn(f"{module}.{name} is kept only for existing extensions", DeprecationWarning, stacklevel=2)
        return getattr(import_module("canopsis.compat.store_functions"), successor[1:])
    warnings.warn(f"{module}.{name} has been renamed: use {current}.{successor}", DeprecationWarning, stacklevel=2)
    return getattr(import_module(current), successor)


class _LoaderWithFormerNames(SourceFileLoader):
    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = ModuleType(spec.name)
        vars(module)["__getattr__"] = partial(_get_former_name, spec.name)
        return module


class RenamedNameFinder:
    """An import hook that adds the former names to a module that has not moved. It must precede Python's own finder.

    This keeps the names out of those modules, so that type checks reject them in Canopsis's own code.
    """

    def find_spec(self, name: str, path: Sequence[str] | None, _target: object = None, /) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in RENAMED and name not in MOVED else None
        if spec is not None and spec.origin is not None:
            spec.loader = _LoaderWithFormerNames(name, spec.origin)
        return spec


class MovedModuleFinder:
    """An import hook for the old names. Python asks it only for modules that do not exist."""

    def find_spec(self, name: str, _path: object, _target: object = None, /) -> ModuleSpec | None:
        if name in MOVED:
            # This class is not an importlib.abc.Loader, because importing that would slow down every command.
            return ModuleSpec(name, self)  # type: ignore[arg-type]
        # A package that is gone must still import, so that its former modules can.
        is_former_package = name.startswith("canopsis.") and any(old.startswith(f"{name}.") for old in MOVED)
        return ModuleSpec(name, None, is_package=True) if is_former_package else None

    def create_module(self, _spec: ModuleSpec) -> None:
        """Use Python's default module creation."""

    def exec_module(self, module: ModuleType) -> None:
        old = module.__name__
        warnings.warn(f"{old} has moved: import {MOVED[old]}", DeprecationWarning, stacklevel=2)
        current = import_module(MOVED[old])
        if old in RENAMED:
            # The old path keeps a module of its own, because a name can have other parameters under the new path.
            kept = {name: each for name, each in vars(current).items() if name[0] != "_" and name not in RENAMED[old]}
            vars(module).update(kept, __getattr__=partial(_get_former_name, old))
        else:
            sys.modules[old] = current
