/**
 * The screens: one line each.
 *
 * A list has the `path` that the API has for it and the `columns` that are shown; its filters, forms and actions are those
 * of the API. Whoever may not read it is not offered it.
 */

/** @typedef {{name: string, title: string, section: string, group?: string, path: string, help: string, create?: string, empty?: string, right?: string, columns?: string, load?: () => Promise<any>, filter?: Record<string, string>}} Screen
 *   Screens of one `group` share a tab, or a heading under Settings;
 *   `filter` is what its list begins with; `help` is its page of the manual; `load` fetches its view, unless it is a plain list;
 *   `right` is needed besides that to read `path`; `create` is the title of the form for a new item; `empty` says what to do about an empty list
 */

/** The main menu. */
export const SECTIONS = [
  { id: "overview", title: "Overview" },
  { id: "alarms", title: "Alarms" },
  { id: "hosts", title: "Hosts" },
  { id: "business-services", title: "Business services" },
  { id: "on-call", title: "On call" },
  { id: "maintenance", title: "Maintenance" },
  { id: "reports", title: "Reports" },
  { id: "settings", title: "Settings" },
];

/** @type {Screen[]} */
export const SCREENS = [
  { name: "overview", title: "Overview", section: "overview", path: "/api/v1/problems", help: "console.md#overview", load: () => import("./overview/screen.js").then((found) => found.Overview) },
  { name: "alarms", title: "Alarms", section: "alarms", path: "/api/v1/alarms", help: "alarms.md", load: () => import("./alarms/screen.js").then((found) => found.Alarms) },
  { name: "incidents", title: "Major incidents", section: "alarms", path: "/api/v1/incidents", help: "incidents.md", empty: "When several people work on one outage, declare a major incident from its alarm.", columns: "title phase severity incident_lead began duration", load: () => import("./incidents/screen.js").then((found) => found.Incidents) },
  { name: "events", title: "Events", section: "alarms", path: "/api/v1/events", help: "event-format.md", empty: "No events yet. Connect a tool under Settings › Set-up.", columns: "received state event_type component resource output connector_name", filter: { not: "event_type:perf\tconnector:Engine" } },
  { name: "changes", title: "Recent changes", section: "alarms", path: "/api/v1/changes", help: "recent-changes.md", columns: "t name summary author source", create: "Report a change", empty: "Report your deployments, and each alarm shows what changed before it." },
  { name: "runbooks", title: "Runbooks", section: "alarms", group: "Runbooks", path: "/api/v1/runbooks", help: "runbooks.md", empty: "Add a runbook, so that an alarm says what to do.", columns: "name mode pattern steps enabled", load: () => import("./runbooks/screen.js").then((found) => found.Runbooks) },
  { name: "runs", title: "Runs", section: "alarms", group: "Runbooks", path: "/api/v1/runs", help: "runbooks.md#follow-it", empty: "Each use of a runbook appears here.", columns: "runbook state alarm created author reason", load: () => import("./runbooks/screen.js").then((found) => found.Runs) },
  { name: "jobs", title: "Jobs", section: "alarms", group: "Runbooks", path: "/api/v1/jobs", help: "jobs.md", create: "New job", empty: "Add a playbook or another job that a runbook can start.", columns: "id runner timeout approval description" },
  { name: "hosts", title: "Hosts", section: "hosts", path: "/api/v1/hosts", help: "console.md#hosts", load: () => import("./hosts/screen.js").then((found) => found.Hosts) },
  { name: "heartbeats", title: "Heartbeats", section: "hosts", path: "/api/v1/heartbeats", help: "silence.md#watch-a-cron-job-or-a-backup", create: "New heartbeat", empty: "Add a heartbeat to get an alarm when a cron job or a backup does not run.", columns: "id status every grace last_call component description", load: () => import("./lists/heartbeat.js").then((found) => found.Heartbeats) },
  { name: "entities", title: "Inventory", section: "hosts", path: "/api/v1/entities", help: "entities.md", empty: "Hosts appear with their first event. You can also import them.", load: () => import("./entities/screen.js").then((found) => found.Entities) },
  { name: "business-services", title: "Business services", section: "business-services", path: "/api/v1/business-services", help: "business-services.md", load: () => import("./business_services/screen.js").then((found) => found.BusinessServices) },
  { name: "sla", title: "SLA", section: "business-services", path: "/api/v1/sla", help: "sla.md", load: () => import("./business_services/sla_screen.js").then((found) => found.Sla) },
  { name: "status-pages", title: "Status pages", section: "business-services", path: "/api/v1/status-pages", help: "status-pages.md", create: "New status page", empty: "Add a status page to show your users which services work.", columns: "title access services id", load: () => import("./status_pages/screen.js").then((found) => found.StatusPages) },
  { name: "computed-metrics", title: "Computed metrics", section: "business-services", path: "/api/v1/computed-metrics", help: "computed-metrics.md", create: "New computed metric", empty: "Add a formula to combine metrics, and get an alarm on the result.", columns: "id result formula warning critical description", load: () => import("./computed_metrics/screen.js").then((found) => found.ComputedMetrics) },
  { name: "on-call", title: "Rotas", section: "on-call", path: "/api/v1/on-call", help: "on-call.md", load: () => import("./on_call/screen.js").then((found) => found.OnCall) },
  { name: "my-paging", title: "My paging", section: "on-call", path: "/api/v1/me/pages", right: "alarms:act", help: "personal-paging.md", load: () => import("./on_call/my_paging.js").then((found) => found.MyPaging) },
  { name: "notifications", title: "Sent notifications", section: "on-call", path: "/api/v1/notifications", help: "notifications.md#delivery-and-retries", empty: "No message was sent yet. Send a test page under Settings › Set-up.", columns: "created state receiver subject rule attempts reason receipt", load: () => import("./lists/notifications.js").then((found) => found.Notifications) },
  { name: "contacts", title: "Contacts", section: "on-call", group: "Configure", path: "/api/v1/contacts", help: "on-call.md#contacts", create: "New contact", empty: "Add a contact for each person who can be paged.", columns: "name to user description", load: () => import("./on_call/contacts.js").then((found) => found.Contacts) },
  { name: "teams", title: "Teams", section: "on-call", group: "Configure", path: "/api/v1/teams", help: "on-call.md#teams", create: "New team", empty: "Add a team, so that the alarms of its hosts reach its people.", columns: "name members rota manager", load: () => import("./on_call/contacts.js").then((found) => found.Teams) },
  { name: "notification-rules", title: "Notification rules", section: "on-call", group: "Configure", path: "/api/v1/notification-rules", help: "notifications.md", create: "New notification rule", empty: "Add a rule to say which alarms reach whom.", columns: "id rule enabled", load: () => import("./rules/notification_rules.js").then((found) => found.NotificationRules) },
  { name: "receivers", title: "Receivers", section: "on-call", group: "Configure", path: "/api/v1/receivers", help: "receivers.md", create: "New receiver", empty: "Add a receiver to send messages to a chat, a pager or a phone.", columns: "id notifier per_minute description updated" },
  { name: "mail-servers", title: "Mail servers", section: "on-call", group: "Configure", path: "/api/v1/mail-servers", help: "receivers.md#mail", create: "New mail server", empty: "Add your mail server to send notifications by mail.", columns: "id host port security sender description updated" },
  { name: "notification-settings", title: "Notification settings", section: "on-call", group: "Configure", path: "/api/v1/notification-settings", help: "notifications.md#when-nobody-is-reached", load: () => import("./lists/notification_settings.js").then((found) => found.NotificationSettings) },
  { name: "maintenance", title: "Maintenance", section: "maintenance", path: "/api/v1/maintenance-windows", help: "maintenance.md", empty: "Plan a window to mute alarms during planned work.", columns: "reason status period repeat type covers requested_by", load: () => import("./maintenance/screen.js").then((found) => found.Maintenance) },
  { name: "reports", title: "Reports", section: "reports", path: "/api/v1/report", help: "reports.md", load: () => import("./reports/screen.js").then((found) => found.Reports) },
  { name: "report-schedules", title: "Reports by mail", section: "reports", path: "/api/v1/report-schedules", help: "reports.md#mail-a-report", create: "New report by mail", empty: "Add recipients who get a report every week or month.", columns: "id every to team site business_service description", load: () => import("./reports/schedules.js").then((found) => found.ReportSchedules) },
  { name: "setup", title: "Set-up", section: "settings", group: "Site", path: "/api/v1/setup", help: "console.md#set-up-a-new-site", load: () => import("./setup/screen.js").then((found) => found.Setup) },
  { name: "status", title: "Status", section: "settings", group: "Site", path: "/api/v1/status", help: "monitoring-canopsis.md", load: () => import("./lists/status.js").then((found) => found.Status) },
  { name: "slack", title: "Slack", section: "settings", group: "Site", path: "/api/v1/slack-settings", help: "slack.md", load: () => import("./slack/screen.js").then((module) => module.SlackSetup) },
  { name: "dead-letters", title: "Dead letters", section: "settings", group: "Site", path: "/api/v1/dead-letters", help: "event-format.md", empty: "No event was rejected. There is nothing to do.", columns: "received engine reason field count replayed discarded" },
  { name: "config", title: "Configuration", section: "settings", group: "Site", path: "/api/v1/config", help: "configuration-as-code.md", load: () => import("./config/screen.js").then((found) => found.Config) },
  { name: "audit", title: "Audit trail", section: "settings", group: "Site", path: "/api/v1/audit", help: "users-and-logins.md#read-the-audit-trail", empty: "Logins and changes will appear here.", columns: "at user right path status reason address" },
  { name: "suggestions", title: "Suggestions", section: "settings", group: "Less noise", path: "/api/v1/suggestions", help: "suggestions.md", load: () => import("./suggestions/screen.js").then((found) => found.Suggestions) },
  { name: "grouping-rules", title: "Grouping", section: "settings", group: "Less noise", path: "/api/v1/grouping-rules", help: "grouping.md", create: "New grouping rule", empty: "Alarms are already grouped by host and parent. Add a rule for other causes.", columns: "id pattern by same within enabled description" },
  { name: "delay-rules", title: "Delays", section: "settings", group: "Less noise", path: "/api/v1/delay-rules", help: "silence.md#wait-before-a-problem-counts", create: "New delay rule", empty: "Add a delay, so that short problems page nobody.", columns: "id pattern problem_delay resolve_delay enabled description" },
  { name: "flapping-rules", title: "Flapping", section: "settings", group: "Less noise", path: "/api/v1/flapping-rules", help: "silence.md#mute-flapping-alarms", create: "New flapping rule", empty: "Add a rule to mute checks that keep changing their state.", columns: "id pattern changes within shorter_than enabled description" },
  { name: "sources", title: "Sources", section: "settings", group: "Incoming events", path: "/api/v1/source-health", help: "sources.md", load: () => import("./source_health/screen.js").then((found) => found.Sources) },
  { name: "silence-rules", title: "Missing events", section: "settings", group: "Incoming events", path: "/api/v1/silence-rules", help: "silence.md", create: "New silence rule", empty: "Add a rule to get an alarm when a host or a service stops reporting.", columns: "id pattern watch after state enabled description" },
  { name: "event-filters", title: "Event filter", section: "settings", group: "Incoming events", path: "/api/v1/event-filters", help: "rules.md", create: "New filter rule", empty: "Add a rule to drop or change events as they arrive.", columns: "id pattern type enabled description counts.matched counts.dropped counts.failed" },
  { name: "mappers", title: "Mappers", section: "settings", group: "Incoming events", path: "/api/v1/mappers", help: "connect/json.md", create: "New mapper", empty: "Add a mapper to turn a tool's JSON into events.", columns: "id enabled priority sources description counts.matched counts.failed updated" },
  { name: "unmatched-messages", title: "Unmatched", section: "settings", group: "Incoming events", path: "/api/v1/unmatched-messages", help: "gateway.md#turn-messages-into-alarms", empty: "The gateway's messages appear here if no mapper matches them.", columns: "message kind count host last reason", load: () => import("./gateway/screen.js").then((found) => found.UnmatchedMessages) },
  { name: "tables", title: "Tables", section: "settings", group: "Incoming events", path: "/api/v1/tables", help: "rules.md#tables", create: "New table", empty: "Add a table of values for your rules to look up.", columns: "id description author updated" },
  { name: "users", title: "Users", section: "settings", group: "Access", path: "/api/v1/users", help: "users-and-logins.md#add-a-user", create: "New user", empty: "Add a user for each person who logs in.", columns: "id full_name mail roles enabled source last_login", load: () => import("./on_call/inactive.js").then((found) => found.Users) },
  { name: "roles", title: "Roles", section: "settings", group: "Access", path: "/api/v1/roles", help: "users-and-logins.md#roles", create: "New role", empty: "Add a role to limit a team to its own hosts.", columns: "id description rights perimeter facts updated", load: () => import("./lists/roles.js").then((found) => found.Roles) },
  { name: "keys", title: "API keys", section: "settings", group: "Access", path: "/api/v1/keys", help: "users-and-logins.md#create-an-api-key", create: "New API key", empty: "Add a key for each program that calls the API.", columns: "id user role until created last_used" },
  { name: "assistants", title: "AI assistants", section: "settings", group: "Access", path: "/api/v1/mcp-settings", help: "mcp.md", load: () => import("./mcp/screen.js").then((found) => found.Assistants) },
  { name: "sessions", title: "Sessions", section: "settings", group: "Access", path: "/api/v1/sessions", help: "users-and-logins.md#sessions-and-failed-logins", empty: "Each login in a browser appears here.", columns: "user address browser created expires current" },
  { name: "my-keys", title: "My API keys", section: "settings", group: "My account", path: "/api/v1/me/keys", help: "users-and-logins.md#create-an-api-key", create: "New API key", empty: "Add a key for each program that calls the API.", columns: "id role until created last_used" },
  { name: "my-sessions", title: "My sessions", section: "settings", group: "My account", path: "/api/v1/me/sessions", help: "users-and-logins.md#sessions-and-failed-logins", empty: "Each login in a browser appears here.", columns: "address browser created expires current" },
];
