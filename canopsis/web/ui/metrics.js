/** Metric charts. */
import { get } from "../base/api.js";
import { html, useEffect, useMemo, useRef, useState } from "../base/html.js";
import { mayRead, useLoaded, usePage } from "../base/loading.js";
import { locale, number, t } from "../base/text.js";

/** @typedef {{entity_id: string, metric: string, unit: string | null}} Metric */
/** @typedef {[number, string][]} Lines where a state begins, and its name */

const HEIGHT = 110;
const POINTS = 240;
/** Seconds that a plot shows at least. */
const LEAST = 600;
/** @type {[string, number][]} */
const SPANS = [["1 h", 3600], ["1 d", 86400], ["7 d", 604800]];

/**
 * Draws the metrics that a query of their list finds.
 * @param {{query: import("../base/api.js").Query, of?: boolean, heading?: string}} props `of` names the entity of each
 */
export function Metrics({ query, of = false, heading = "" }) {
  /** @type {Metric[]} */
  const names = usePage("/api/v1/metrics", query).page?.data ?? [];
  const [span, setSpan] = useState(86400);
  const newest = { entity_id: query.entity_id, event_type: "check,perf", limit: 1 };
  const hasThresholds = Boolean(query.entity_id) && names.length > 0 && mayRead("/api/v1/events");
  const { value: events } = useLoaded(hasThresholds && ((signal) => get("/api/v1/events", newest, signal)), newest);
  const lines = useMemo(() => linesOf(events?.data[0]), [events]);
  if (!names.length) return "";
  return html`<section class="metrics"><h3>${t("Metrics")}${heading && `: ${heading}`}</h3>
    <div class="choice" role="group" aria-label=${t("Time range")}>${SPANS.map(([label, seconds]) => html`<button aria-pressed=${span === seconds} onClick=${() => setSpan(seconds)}>${t(label)}</button>`)}</div>
    ${names.map((each) => html`<${Plot} key=${each.entity_id + each.metric} ...${each} span=${span} of=${of} lines=${lines[each.metric] ?? NONE} />`)}
  </section>`;
}

/** @type {Lines} */
const NONE = [];

/**
 * Returns the thresholds of the metrics of an event: `10:20` has two, and `0:80` one.
 * @param {Record<string, any> | undefined} event
 */
function linesOf(event) {
  const numbers = (/** @type {string} */ range = "") => (range.replace(/^@?0:/, "").match(/-?[0-9.]+(e[-+]?[0-9]+)?/gi) ?? []).map(Number);
  const of = (/** @type {any} */ each) => [...numbers(each.warn).map((at) => [at, "warning"]), ...numbers(each.crit).map((at) => [at, "critical"])];
  return Object.fromEntries((event?.perf_data_array ?? []).map((/** @type {any} */ each) => [each.metric, of(each)]));
}

/**
 * Reads the points of so many seconds; of a metric that is younger, those that there are.
 * @param {string} path @param {number} span
 */
async function pointsOf(path, span) {
  const read = async (/** @type {number} */ seconds) => {
    const found = await get(path, { from: `-${seconds}s`, interval: Math.ceil(seconds / POINTS) });
    return found.data.filter((/** @type {any} */ each) => each[1] !== null);
  };
  const points = await read(span);
  const age = Math.max(LEAST, Math.ceil(Date.now() / 1000 - points[0]?.[0]));
  return age < span / 2 ? { span: age, points: await read(age) } : { span, points };
}

/** @param {Metric & {span: number, of: boolean, lines: Lines}} props */
function Plot({ entity_id, metric, unit, span, of, lines }) {
  const box = useRef(/** @type {any} */ (null));
  const path = `/api/v1/metrics/${encodeURIComponent(entity_id)}/${encodeURIComponent(metric)}`;
  const { value: series, error } = useLoaded(async () => {
    const [{ default: UPlot }, { span: shown, points }] = await Promise.all([import("../vendor/uplot.js"), pointsOf(path, span)]);
    // A point stands for several: the newest of them is how it is now.
    const newest = points.length ? (await get(path, { from: Math.floor(points.at(-1)[0]) })).data : [];
    return { UPlot, shown, points, current: newest.at(-1)?.[1] ?? null };
  }, [path, span]);
  useEffect(() => {
    if (!series) return undefined;
    const { UPlot, shown, points } = series;
    const plot = new UPlot(options(box.current, shown, lines), [points.map((/** @type {any} */ each) => each[0]), points.map((/** @type {any} */ each) => each[1])], box.current);
    return () => plot.destroy();
  }, [series, lines]);
  let last = error ? t("This could not be loaded.") : t("Loading…");
  if (series) last = series.current === null ? t("no points") : `${number(series.current)} ${unit ?? ""}`;
  const name = of ? `${entity_id.replace(/^\w+:/, "")}: ${metric}` : metric;
  return html`<figure><figcaption>${name} <b>${last}</b>
    ${lines.map(([at, state]) => html` <small>${t(state)} ${number(at)}</small>`)}</figcaption><div ref=${box} role="img" aria-label=${`${name}: ${last}`}></div></figure>`;
}

/** @param {HTMLElement} box @param {number} span @param {Lines} lines */
function options(box, span, lines) {
  const now = Date.now() / 1000;
  const colour = (/** @type {string} */ name) => getComputedStyle(box).getPropertyValue(name).trim();
  const axis = { stroke: colour("--muted"), grid: { stroke: colour("--line"), width: 1 }, ticks: { show: false }, font: "11px sans-serif" };
  const parts = span > 86400 ? { day: "numeric", month: "short" } : { hour: "2-digit", minute: "2-digit" };
  const format = new Intl.DateTimeFormat(locale(), /** @type {Intl.DateTimeFormatOptions} */ (parts));
  const times = (/** @type {unknown} */ _, /** @type {number[]} */ seconds) => seconds.map((each) => format.format(each * 1000));
  const range = (/** @type {unknown} */ _, /** @type {number} */ low, /** @type {number} */ high) => {
    const [least, most] = [Math.min(low, ...lines.map(([at]) => at)), Math.max(high, ...lines.map(([at]) => at))];
    const room = (most - least) / 10 || Math.abs(most) / 10 || 1;
    return [least >= 0 ? Math.max(0, least - room) : least - room, most + room];
  };
  const draw = (/** @type {any} */ { ctx, bbox, valToPos }) => {
    ctx.save();
    ctx.setLineDash([6, 4]);
    for (const [at, state] of lines) {
      ctx.strokeStyle = colour(`--${state}`);
      ctx.beginPath();
      ctx.moveTo(bbox.left, valToPos(at, "y", true));
      ctx.lineTo(bbox.left + bbox.width, valToPos(at, "y", true));
      ctx.stroke();
    }
    ctx.restore();
  };
  return {
    width: box.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    cursor: { y: false },
    scales: { x: { range: [now - span, now] }, y: { range } },
    hooks: { draw: [draw] },
    axes: [{ ...axis, size: 22, values: times }, { ...axis, size: 44 }],
    series: [{}, { stroke: colour("--accent"), width: 1.5, fill: colour("--tint"), points: { size: 4 } }],
  };
}
