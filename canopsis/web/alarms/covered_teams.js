/** Finds out whose alerts an action would mute, so that nobody ends another team's escalation by accident. */
import { get, getOne } from "../base/api.js";
import { loadDirectory, teamName } from "../base/directory.js";
import { number, t } from "../base/text.js";
import { causeOf, leads } from "./causes/folding.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */
/** @typedef {{alarmId: string, key: string, team: string}} CoveredAlert */

const MUTING = ["ack", "snooze", "cancel"];
const PAGE_SIZE = 1000;
/** Up to this many causes, their followers are read again, in case the list is out of date. */
const MAX_CAUSES_TO_READ = 10;
/** In an action, this names the checks without a key among an alarm's other alerts. */
const WITHOUT_KEY = "(no key)";

/**
 * Returns null unless an action covers the alerts of several teams.
 * Otherwise `summary` names them, and `own` has what belongs to the user's teams, if anything does.
 * @param {string} action @param {Row[]} rows
 * @param {{withFollowers: boolean, listed?: Row[]}} options `listed` has the alarms that the console has already loaded
 */
export async function findCoveredTeams(action, rows, { withFollowers, listed = [] }) {
  if (!MUTING.includes(action)) return null;
  const covered = withFollowers ? [...rows, ...(await findFollowers(rows.filter(leads), listed))] : rows;
  if (!hasSeveralTeams(covered)) return null;

  const alarms = new Map(covered.map((alarm) => [alarm._id, alarm]));
  const alerts = [...alarms.values()].filter((alarm) => alarm.state).flatMap(listAlerts);
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const { team } of alerts) if (team) counts.set(team, (counts.get(team) ?? 0) + 1);
  if (counts.size < 2) return null;

  const ownTeams = (await loadOwnTeams()).filter((team) => counts.has(team));
  const teams = [...counts].map(([team, count]) => `${teamName(team)} (${number(count)})`).join(", ");
  const summary = t("These alerts belong to several teams: {teams}. Acting on another team's alerts ends its escalation.", { teams });
  const sharedIds = new Set(alerts.filter(({ team }) => !ownTeams.includes(team)).map(({ alarmId }) => alarmId));
  const ownAlerts = alerts.filter(({ team }) => ownTeams.includes(team));
  const ownNames = ownTeams.map(teamName).join(", ");
  const own = {
    label: t("Only those of {teams}", { teams: ownNames }),
    alarmIds: [...new Set(ownAlerts.map(({ alarmId }) => alarmId))].filter((id) => !sharedIds.has(id)),
    // An alarm can only be cancelled as a whole.
    alerts: action === "cancel" ? [] : ownAlerts.filter(({ alarmId }) => sharedIds.has(alarmId)),
  };
  return { summary, own: sharedIds.size && own.alarmIds.length + own.alerts.length ? own : null };
}

/** A quick check that spares most bulk actions the listing of every alert. @param {Row[]} alarms */
function hasSeveralTeams(alarms) {
  const teams = new Set();
  for (const { team, alerts } of alarms) {
    if (team) teams.add(team);
    if (alerts) for (const alert of alerts) if (alert.team) teams.add(alert.team);
  }
  return teams.size > 1;
}

/** @param {Row} alarm @returns {CoveredAlert[]} */
function listAlerts(alarm) {
  /** @type {Record<string, any>[]} */
  const alerts = alarm.alerts?.length ? alarm.alerts : [{}];
  return alerts.map((alert) => ({
    alarmId: alarm._id,
    key: alert.fingerprint ? `${alert.connector ?? ""}/${alert.fingerprint}` : WITHOUT_KEY,
    team: alert.team || alarm.team || "",
  }));
}

/** @param {Row[]} causes @param {Row[]} listed @returns {Promise<Row[]>} */
async function findFollowers(causes, listed) {
  const listedByCause = Map.groupBy(causes.length > MAX_CAUSES_TO_READ ? listed : [], causeOf);
  const groups = causes.map((cause) => {
    const followers = listedByCause.get(cause._id);
    const isComplete = followers && followers.length === cause.followers.alarms;
    return isComplete ? followers : loadFollowers(cause);
  });
  return (await Promise.all(groups)).flat();
}

/** @param {Row} cause @returns {Promise<Row[]>} */
async function loadFollowers(cause) {
  const followers = [];
  for (let start = 0; start === followers.length; start += PAGE_SIZE) {
    followers.push(...(await get("/api/v1/alarms", { cause: cause._id, limit: PAGE_SIZE, start })).data);
  }
  return followers;
}

/** Returns the ids of the teams that have the user as a member, as their manager, or in one of their rotas. */
async function loadOwnTeams() {
  // A user without a contact has neither teams nor shifts.
  const [{ teams }, own, shifts] = await Promise.all([
    loadDirectory(),
    getOne("/api/v1/me/contact").catch(() => null),
    get("/api/v1/me/shifts").then(
      ({ data }) => /** @type {{rota: string}[]} */ (data),
      () => [],
    ),
  ]);
  const isOnRota = (/** @type {Record<string, any>} */ team) => shifts.some((shift) => [team.rota].flat().includes(shift.rota));
  return teams
    .filter((team) => (own && [team.manager, ...(team.members ?? [])].includes(own.contact.id)) || isOnRota(team))
    .map((team) => String(team.id));
}
