/**
 * The screens: one line each.
 *
 * A list has the `path` that the API has for it and the `columns` that are shown; its filters, forms and actions are those
 * of the API. Whoever may not read it is not offered it.
 */

/** @typedef {{name: string, title: string, section: string, group?: string, path: string, help: string, right?: string, columns?: string, load?: () => Promise<any>, filter?: Record<string, string>}} Screen
 *   `filter` is what its list begins with; `help` is its page of the manual; `load` fetches its view, unless it is a plain list;
 *   `right` is needed besides that to read `path`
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
  { name: "events", title: "Events", section: "alarms", path: "/api/v1/events", help: "event-format.md", columns: "received state event_type component resource output connector_name", filter: { not: "connector:Engine" } },
  { name: "hosts", title: "Hosts", section: "hosts", path: "/api/v1/hosts", help: "console.md#hosts", load: () => import("./hosts/screen.js").then((found) => found.Hosts) },
  { name: "entities", title: "Inventory", section: "hosts", path: "/api/v1/entities", help: "entities.md", load: () => import("./entities/screen.js").then((found) => found.Entities) },
  { name: "heartbeats", title: "Heartbeats", section: "hosts", path: "/api/v1/heartbeats", help: "silence.md#watch-a-cron-job-or-a-backup", columns: "id status every grace last_call component description", load: () => import("./lists/heartbeat.js").then((found) => found.Heartbeats) },
  { name: "business-services", title: "Business services", section: "business-services", path: "/api/v1/business-services", help: "business-services.md", load: () => import("./business_services/screen.js").then((found) => found.BusinessServices) },
  { name: "sla", title: "SLA", section: "business-services", path: "/api/v1/sla", help: "sla.md", load: () => import("./business_services/sla_screen.js").then((found) => found.Sla) },
  { name: "status-pages", title: "Status pages", section: "business-services", path: "/api/v1/status-pages", help: "status-pages.md", columns: "title access services id", load: () => import("./status_pages/screen.js").then((found) => found.StatusPages) },
  { name: "computed-metrics", title: "Computed metrics", section: "business-services", path: "/api/v1/computed-metrics", help: "computed-metrics.md", columns: "id result formula warning critical description", load: () => import("./computed_metrics/screen.js").then((found) => found.ComputedMetrics) },
  { name: "on-call", title: "Rotas", section: "on-call", path: "/api/v1/on-call", help: "on-call.md", load: () => import("./on_call/screen.js").then((found) => found.OnCall) },
  { name: "my-paging", title: "My paging", section: "on-call", path: "/api/v1/me/pages", right: "alarms:act", help: "personal-paging.md", load: () => import("./on_call/my_paging.js").then((found) => found.MyPaging) },
  { name: "contacts", title: "Contacts", section: "on-call", path: "/api/v1/contacts", help: "on-call.md#contacts", columns: "name to user description", load: () => import("./on_call/contacts.js").then((found) => found.Contacts) },
  { name: "teams", title: "Teams", section: "on-call", path: "/api/v1/teams", help: "on-call.md#teams", columns: "name members rota manager", load: () => import("./on_call/contacts.js").then((found) => found.Teams) },
  { name: "notification-rules", title: "Notification rules", section: "on-call", path: "/api/v1/notification-rules", help: "notifications.md", columns: "id rule enabled", load: () => import("./rules/notification_rules.js").then((found) => found.NotificationRules) },
  { name: "receivers", title: "Receivers", section: "on-call", path: "/api/v1/receivers", help: "receivers.md", columns: "id notifier per_minute description updated" },
  { name: "mail-servers", title: "Mail servers", section: "on-call", path: "/api/v1/mail-servers", help: "receivers.md#mail", columns: "id host port security sender description updated" },
  { name: "notifications", title: "Sent notifications", section: "on-call", path: "/api/v1/notifications", help: "notifications.md#delivery-and-retries", columns: "created state receiver subject rule attempts reason receipt", load: () => import("./lists/notifications.js").then((found) => found.Notifications) },
  { name: "notification-settings", title: "Notification settings", section: "on-call", path: "/api/v1/notification-settings", help: "notifications.md#when-nobody-is-reached", load: () => import("./lists/notification_settings.js").then((found) => found.NotificationSettings) },
  { name: "maintenance", title: "Maintenance", section: "maintenance", path: "/api/v1/maintenance-windows", help: "maintenance.md", columns: "reason status period repeat type covers requested_by", load: () => import("./maintenance/screen.js").then((found) => found.Maintenance) },
  { name: "reports", title: "Reports", section: "reports", path: "/api/v1/report", help: "reports.md", load: () => import("./reports/screen.js").then((found) => found.Reports) },
  { name: "report-schedules", title: "Reports by mail", section: "reports", path: "/api/v1/report-schedules", help: "reports.md#mail-a-report", columns: "id every to team site business_service description", load: () => import("./reports/schedules.js").then((found) => found.ReportSchedules) },
  { name: "setup", title: "Set-up", section: "settings", group: "Site", path: "/api/v1/setup", help: "console.md#set-up-a-new-site", load: () => import("./setup/screen.js").then((found) => found.Setup) },
  { name: "status", title: "Status", section: "settings", group: "Site", path: "/api/v1/status", help: "monitoring-canopsis.md", load: () => import("./lists/status.js").then((found) => found.Status) },
  { name: "dead-letters", title: "Dead letters", section: "settings", group: "Site", path: "/api/v1/dead-letters", help: "event-format.md", columns: "received engine reason field count replayed discarded" },
  { name: "config", title: "Configuration", section: "settings", group: "Site", path: "/api/v1/config", help: "configuration-as-code.md", load: () => import("./config/screen.js").then((found) => found.Config) },
  { name: "audit", title: "Audit trail", section: "settings", group: "Site", path: "/api/v1/audit", help: "users-and-logins.md#read-the-audit-trail", columns: "at user right path status reason address" },
  { name: "suggestions", title: "Suggestions", section: "settings", group: "Less noise", path: "/api/v1/suggestions", help: "suggestions.md", load: () => import("./suggestions/screen.js").then((found) => found.Suggestions) },
  { name: "grouping-rules", title: "Grouping", section: "settings", group: "Less noise", path: "/api/v1/grouping-rules", help: "grouping.md", columns: "id pattern by same within enabled description" },
  { name: "delay-rules", title: "Delays", section: "settings", group: "Less noise", path: "/api/v1/delay-rules", help: "silence.md#wait-before-a-problem-counts", columns: "id pattern problem_delay resolve_delay enabled description" },
  { name: "flapping-rules", title: "Flapping", section: "settings", group: "Less noise", path: "/api/v1/flapping-rules", help: "silence.md#mute-flapping-alarms", columns: "id pattern changes within shorter_than enabled description" },
  { name: "silence-rules", title: "Silence", section: "settings", group: "Incoming events", path: "/api/v1/silence-rules", help: "silence.md", columns: "id pattern watch after state enabled description" },
  { name: "event-filters", title: "Event filter", section: "settings", group: "Incoming events", path: "/api/v1/event-filters", help: "rules.md", columns: "id pattern type enabled description counts.matched counts.dropped counts.failed" },
  { name: "mappers", title: "Mappers", section: "settings", group: "Incoming events", path: "/api/v1/mappers", help: "connect/json.md", columns: "id enabled priority sources description counts.matched counts.failed updated" },
  { name: "unmatched-messages", title: "Unmatched", section: "settings", group: "Incoming events", path: "/api/v1/unmatched-messages", help: "gateway.md#turn-messages-into-alarms", columns: "message kind count host last reason", load: () => import("./gateway/screen.js").then((found) => found.UnmatchedMessages) },
  { name: "tables", title: "Tables", section: "settings", group: "Incoming events", path: "/api/v1/tables", help: "rules.md#tables", columns: "id description author updated" },
  { name: "users", title: "Users", section: "settings", group: "Access", path: "/api/v1/users", help: "users-and-logins.md#add-a-user", columns: "id full_name mail roles enabled source last_login", load: () => import("./on_call/inactive.js").then((found) => found.Users) },
  { name: "roles", title: "Roles", section: "settings", group: "Access", path: "/api/v1/roles", help: "users-and-logins.md#roles", columns: "id description rights perimeter facts updated", load: () => import("./lists/roles.js").then((found) => found.Roles) },
  { name: "keys", title: "API keys", section: "settings", group: "Access", path: "/api/v1/keys", help: "users-and-logins.md#create-an-api-key", columns: "id user role until created last_used" },
  { name: "sessions", title: "Sessions", section: "settings", group: "Access", path: "/api/v1/sessions", help: "users-and-logins.md#sessions-and-failed-logins", columns: "user address browser created expires current" },
  { name: "my-keys", title: "My API keys", section: "settings", group: "My account", path: "/api/v1/me/keys", help: "users-and-logins.md#create-an-api-key", columns: "id role until created last_used" },
  { name: "my-sessions", title: "My sessions", section: "settings", group: "My account", path: "/api/v1/me/sessions", help: "users-and-logins.md#sessions-and-failed-logins", columns: "address browser created expires current" },
];
