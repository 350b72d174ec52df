/**
 * Keeps an alarm list current, by the live stream or else by polling.
 */
import { encoded, get, Problem } from "../base/api.js";
import { awaitNames } from "../base/directory.js";
import { operation } from "../base/document.js";
import { me } from "../base/me.js";
import { Store } from "../base/store.js";
import { t } from "../base/text.js";
import { subscribe } from "../stream/tab.js";
import { causeOf, isSimilar } from "./causes/folding.js";
import { isHeld, isUnhandled } from "./fields.js";
import { alertOf, announce } from "./notice.js";

/** @typedef {import("./model/alarm_list.js").AlarmList} AlarmList */
/** @typedef {Record<string, string>} Filter */
/**
 * What is known of a reading: which alarms left the list meanwhile, and which of the former ones were not met yet.
 * @typedef {{left: Set<string>, missing: Set<string>}} Reading
 */
/** @typedef {{state: "begins" | "live" | "asks" | "delayed" | "cut", since: number, why: string}} Link */

/** @type {Store<Link>} what the reader is told of it */
export const link = new Store(/** @type {Link} */ ({ state: "begins", since: 0, why: "" }));

const FIRST = 100;
const PAGE = 1000;
export const MOST = 20_000;
const ASK = 5000;
const AGAIN = 1500;
/** Milliseconds without a word of the stream after which it counts as cut; it speaks every five seconds. */
const SILENCE = 9000;
/** How often it is looked whether all is well; while it is not, each second. */
const LOOK = 2500;
const SECOND = 1000;
const LATE = 1000;
/** Milliseconds after which a tab that is hidden rests: who only looks elsewhere for a moment finds it as it is. */
const REST = 10_000;
/** Seconds after which an alarm that comes into the list is no news: it only came back to what is asked for. */
const NEWS = 300;
/** Milliseconds that a folded list waits before it announces an alarm: its cause is known only a moment later. */
const GATHER = 5000;
/** The status of an answer to a search that has a wrong value. */
const WRONG = 400;

export class Live {
  /** @param {AlarmList} list @param {Filter} filter */
  constructor(list, filter) {
    this.list = list;
    this.filter = filter;
    this.ending = new AbortController();
    this.position = "";
    this.heard = 0;
    this.behind = 0;
    /** @type {(() => void) | null} ends the stream, while there is one */
    this.leave = null;
    this.asked = 0;
    /** @type {Reading | null} the reading of the list that goes on */
    this.reading = null;
    this.looked = 0;
    this.looks = false;
    /** Whether the site has taken the search: a wrong one would end the stream of all tabs. */
    this.isTaken = false;
    /** @type {Set<string>} the causes that were announced */
    this.rung = new Set();
  }

  start() {
    this.timer = setInterval(() => this.look(), SECOND);
    document.addEventListener("visibilitychange", () => setTimeout(() => this.rests && this.leave?.(), REST), { signal: this.ending.signal });
    this.run();
  }

  stop() {
    this.ending.abort();
    this.leave?.();
    clearInterval(this.timer);
  }

  /** Whether nobody looks, nor wants to be told: the list catches up when somebody looks again. */
  get rests() {
    return document.hidden && !alertOf(this.filter);
  }

  /** The stream rejects a filter on the state of the problem, which can change while the alarm does not. */
  get canStream() {
    return !(this.filter.problem_state || this.filter.not?.includes("problem_state:"));
  }

  get over() {
    return this.ending.signal.aborted;
  }

  async run() {
    // The stream has the list read again once it is there: until then these rows are better than none.
    await new Promise((done) => this.read(() => done(true)).then(done));
    while (!this.over) {
      if (this.rests) {
        await new Promise((done) => document.addEventListener("visibilitychange", done, { once: true }));
        continue;
      }
      const streamed = this.isTaken && this.canStream && operation("GET", "/api/v1/stream") && (await this.follow());
      if (this.over) return;
      if (!streamed && Date.now() - this.asked > ASK) await this.ask();
      await new Promise((done) => setTimeout(done, AGAIN));
    }
  }

  /** Follows the stream until it ends; tells whether there was one. */
  follow() {
    return new Promise((done) => {
      const view = encoded({ ...this.filter, show: this.filter.show || "open", limit: "", after: "" });
      let opened = false;
      this.leave = subscribe({ view, position: this.position, user: me.value?.name ?? "" }, (word) => {
        opened ||= word.type === "open";
        if (word.type !== "end") return this.hear(word);
        this.leave = null;
        this.heard = 0;
        if (opened && !this.over) tell(this.rests ? "begins" : "cut", t("the live stream ended"));
        return done(opened);
      });
    });
  }

  /** @param {import("../stream/hub.js").Word} word */
  hear({ type, position, data }) {
    this.heard = Date.now();
    if (type !== "open") this.position = position;
    if (type === "reset") this.read();
    if (type === "alarms" && data) this.change(data);
    if (type === "pulse") {
      this.behind = data.behind;
      this.look();
    }
  }

  /** @param {{changed: import("./model/alarm_set.js").Row[], gone: string[]}} news */
  change({ changed, gone }) {
    for (const id of gone) this.reading?.left.add(id);
    for (const { _id } of changed) {
      this.reading?.left.delete(_id);
      this.reading?.missing.delete(_id);
    }
    this.take(changed, gone);
  }

  /** @param {import("./model/alarm_set.js").Row[]} changed @param {string[]} [gone] */
  take(changed, gone) {
    const { list } = this;
    const news = list.loading.isComplete && alertOf(this.filter) ? changed.filter((each) => this.isNews(each)) : [];
    if (!list.options.isFolded) announce(this.filter, news);
    else if (news.length) setTimeout(() => this.over || announce(this.filter, this.unheard(news)), GATHER);
    list.update(changed, gone);
  }

  /**
   * Returns what is to be announced of alarms that were news a moment ago: for a group its cause, and that only once.
   * @param {import("./model/alarm_set.js").Row[]} news
   */
  unheard(news) {
    const { byId: known, goneIds: gone } = this.list.alarms;
    return news.flatMap(({ _id }) => {
      const alarm = known.get(_id);
      if (!alarm || gone.has(_id)) return [];
      const cause = alarm.followers ? _id : causeOf(alarm);
      if (this.rung.has(cause)) return [];
      if (cause) this.rung.add(cause);
      return [known.get(cause) ?? alarm];
    });
  }

  /**
   * Tells whether an alarm counts from now on: it opened, its maintenance or delay ended, or it burns without its cause.
   * @param {import("./model/alarm_set.js").Row} alarm
   */
  isNews(alarm) {
    const { unhandled, maintenance, pending } = this.filter;
    const before = this.list.alarms.byId.get(alarm._id);
    // These lists never see an alarm while it is held, however long that lasts.
    const waited = unhandled === "true" || maintenance === "false" || pending === "false";
    if (isHeld(alarm)) return false;
    if (!before) return waited || alarm.created > Date.now() / 1000 - NEWS;
    if (this.list.options.isFolded && before.cause && !isSimilar(before) && !alarm.cause && !alarm.placed) return alarm.open && isUnhandled(alarm);
    return isHeld(before) ? alarm.open && isUnhandled(alarm) : waited && this.list.alarms.goneIds.has(alarm._id);
  }

  async ask() {
    const isRead = await this.read();
    this.asked = Date.now();
    if (isRead) tell("asks");
  }

  /**
   * Reads the whole list; what the site does not have any more leaves it. Tells whether it was read to its end: a later
   * reading takes the place of this one.
   * @param {() => void} [answered] called after each page
   */
  async read(answered) {
    const { list } = this;
    const reading = { left: new Set(), missing: new Set(list.alarms.byId.keys()) };
    this.reading = reading;
    try {
      for await (const page of this.pages()) {
        this.isTaken = true;
        answered?.();
        if (this.reading !== reading) return false;
        for (const alarm of page.data) reading.missing.delete(alarm._id);
        this.take(page.data.filter((/** @type {any} */ each) => !reading.left.has(each._id)));
        list.setLoading({ total: page.total });
        if (!list.loading.isComplete) list.settle();
      }
      list.setLoading({ isComplete: true });
      list.update([], [...reading.missing]);
      this.reading = null;
      if (this.heard) this.look();
      return true;
    } catch (error) {
      if (this.over) return false;
      if (!(error instanceof Problem)) throw error;
      if (error.status === WRONG) return this.refuse(error.message);
      tell("cut", error.message);
      list.setLoading({ failure: error.message });
      this.startOver();
      return false;
    }
  }

  /**
   * Says what is wrong with the search. The site is well: it is asked again once there is another search.
   * @param {string} why
   */
  refuse(why) {
    this.stop();
    this.list.setLoading({ rejection: why });
    return false;
  }

  /** Ends the stream: without a position the next one begins with a reading. */
  startOver() {
    this.reading = null;
    this.position = "";
    this.leave?.();
  }

  async *pages() {
    const names = awaitNames();
    let after = "";
    for (let count = 0; count < MOST && !this.over; ) {
      const page = await get("/api/v1/alarms", { ...this.filter, limit: after ? PAGE : FIRST, after }, this.ending.signal);
      await names;
      if (!after && page.next && this.list.options.isFolded && page.data.some(causeOf)) yield await this.causes();
      yield page;
      count += page.data.length;
      after = String(page.next ?? "");
      if (!after) return;
    }
  }

  /** Returns the page with the largest groups: a cause is older than its followers, and would come after all of them. */
  causes() {
    return get("/api/v1/alarms", { ...this.filter, show: "open", fold: true, sort: "-followers", limit: FIRST }, this.ending.signal);
  }

  /** Looks whether what is told is still true: the stream may be silent, and events may not come in. */
  async look() {
    if (this.heard) {
      const silent = Date.now() - this.heard;
      if (silent > SILENCE) return tell("cut", t("the site sends nothing"));
      if (this.behind) return tell("delayed", t("the database does not answer"));
    }
    if (document.hidden || this.looks || (link.value.state === "live" && Date.now() - this.looked < LOOK)) return undefined;
    this.looks = true;
    const late = setTimeout(() => tell("delayed", t("the web server is slow to answer")), LATE);
    try {
      await get("/api/v1/readyz", {}, this.ending.signal);
      if (this.heard && this.list.loading.isComplete && !this.reading) tell("live");
    } catch (error) {
      if (error instanceof Problem) tell(error.status ? "delayed" : "cut", error.message);
    } finally {
      clearTimeout(late);
      this.looks = false;
      this.looked = Date.now();
    }
    return undefined;
  }
}

/** @param {Link["state"]} state @param {string} [why] */
function tell(state, why = "") {
  const before = link.value;
  if (before.state !== state || before.why !== why) link.set({ state, why, since: before.state === state ? before.since : Date.now() });
}
