// The dashboard: requests the state every two seconds and shows it.

import { access, get, token } from "./api.js";
import * as actions from "./actions.js";
import { Clients } from "./clients.js";
import { $, className, text } from "./dom.js";
import { evictedFrom } from "./drains.js";
import { bytes, clock, count, dateTime, endpointLabel, plural, rate, seconds, span, zone } from "./format.js";
import { History, Rates } from "./history.js";
import { Limits, nearLimits } from "./limits.js";
import { Listeners } from "./listeners.js";
import { Plot } from "./plot.js";
import { reconnectProblems, Reconnects } from "./reconnects.js";
import { RefusedClients } from "./refused.js";
import { Routes } from "./routes.js";
import { attention, Certificates, Events, expiry, Members, spoken } from "./side.js";
import { failedUpgrade, showUpgrade } from "./upgrade.js";
import { downSince, drift, endpointState, nodeName, Upstreams } from "./upstreams.js";

const every = 2000, late = 3 * every; // milliseconds

const history = new History(), rates = new Rates(), events = new Events();
const may = { changes: "", allowed: false, reason: "" };
const page = { history, rates, now: 0, drains: {}, polled: false, allowed: () => may.allowed, changed: () => poll() };
const listeners = new Listeners(history), upstreams = new Upstreams(page), certificates = new Certificates(), members = new Members();
const clients = new Clients(page), refused = new RefusedClients(), limits = new Limits(), routes = new Routes(), reconnects = new Reconnects();
const plots = makePlots();

let failure = null; // why the latest request failed
let lastAnswer = null; // when it came
let started = "";
let timer, polling = false, again = false;

function makePlots() {
  const o = { points: history.points(), seconds: 2 };
  const number = (v) => (v == null ? "–" : count(Math.round(v)));
  return [
    { of: "streams", plot: new Plot("Client connections", [{ label: "open", format: number }], { ...o, min: 10 }),
      values: () => [clientConnections()] },
    { of: "streams", plot: new Plot("New connections per second", [{ label: "accepted", format: rate }, { label: "refused", format: rate }], o),
      values: () => [history.sum("listener", "accepted"), history.sum("listener", "refused")] },
    { of: "streams", plot: new Plot("Traffic per second", [{ label: "in", format: bytes }, { label: "out", format: bytes }], { ...o, min: 1024, base: 1024 }),
      values: () => [history.sum("listener", "bytes_in"), history.sum("listener", "bytes_out")] },
    { of: "mqtt", plot: new Plot("MQTT messages per second", [{ label: "in", format: rate }, { label: "out", format: rate }], o),
      values: () => [history.sum("listener", "messages_in"), history.sum("listener", "messages_out")] },
    { of: "mqtt", plot: new Plot("Time to CONNACK", [{ label: "median", format: seconds }, { label: "slowest", format: seconds }], { ...o, min: 0.001 }),
      values: () => [history.max("upstream", "answer"), history.max("upstream", "slowest")] },
    { of: "calls", plot: new Plot("Hook connections", [{ label: "open", format: number }], { ...o, min: 10 }),
      values: () => [history.sum("listener", "active_grpc")] },
    { of: "calls", plot: new Plot("Hook calls per second", [{ label: "all", format: rate }, { label: "errors", format: rate }], o),
      values: () => [history.sum("upstream", "call_rate"), history.sum("upstream", "call_errors")] },
    { of: "calls", plot: new Plot("Hook latency", [{ label: "mean", format: seconds }, { label: "p99", format: seconds }], { ...o, min: 0.001 }),
      values: () => [history.max("upstream", "call_mean"), history.max("upstream", "call_p99")] },
  ];
}

function clientConnections() {
  const all = history.sum("listener", "active"), hooks = history.sum("listener", "active_grpc");
  return all.map((n, i) => n && Math.max(0, n - (hooks.at(i - all.length) || 0)));
}

async function poll() {
  if (polling) {
    again = true;
    return;
  }
  polling = true;
  clearTimeout(timer);
  let shown;
  try {
    const [s, a] = await Promise.all([get("api/v1/status"), access()]);
    if (s.version.started !== started) {
      history.clear();
      events.clear();
      started = s.version.started;
    }
    const [h, e, blocked, reconnecting] = await Promise.all([
      get(`api/v1/history?since=${history.last}`), get(`api/v1/events?since=${events.last}`), get("api/v1/blocked"), reconnects.fetch(), refused.refresh(),
    ]);
    lastAnswer = Date.now();
    failure = null;
    Object.assign(may, a);
    shown = [s, h, e, blocked, reconnecting];
  } catch (err) {
    failure ||= { why: "" };
    failure.why = err.name === "TimeoutError" ? "the request timed out after 5 s" : err.status ? err.message : "the connection failed";
  }
  try {
    if (shown) show(...shown);
  } catch (err) {
    failure = { why: "this page cannot display the response: " + err.message };
    console.error(err);
  }
  polling = false;
  showPresence();
  clearTimeout(timer);
  if (again) {
    again = false;
    poll();
  } else if (!document.hidden) timer = setTimeout(poll, every);
}

function show(s, h, e, blocked, reconnecting) {
  const now = Date.parse(s.time);
  $("main").hidden = false; // Until now its empty tables would have claimed that nothing is configured.
  history.add(h);
  rates.begin(now);
  Object.assign(page, { polled: true, now, drains: s.drains });
  text($("host"), s.host);
  text($("about"), `${s.version.version}${s.version.commit ? ` (${s.version.commit.slice(0, 12)})` : ""} · up ${span((now - Date.parse(s.version.started)) / 1000)}`);
  text($("ready"), s.ready ? "● ready" : `✕ not ready: ${s.reason}`);
  className($("ready"), s.ready ? "state ok" : "state bad");
  listeners.update(s.listeners);
  routes.update(s.listeners);
  reconnects.update(reconnecting);
  upstreams.update(s.upstreams);
  clients.update(s, blocked);
  $("refused").hidden = !s.listeners.length;
  limits.update(s);
  certificates.update(s.certificates, now);
  members.update(s.members);
  showPlots(s);
  showUpgrade(s, now);
  const problems = problemsOf(s, now);
  attention(problems);
  document.title = (problems.length ? `(${problems.length}) ` : "") + (s.host ? `${s.host} · mqedge` : "mqedge");
  const news = events.add(e);
  if (news.length) text($("live"), news.slice(-3).map(spoken).join(". ") + (news.length > 3 ? `. And ${plural(news.length - 3, "more event")}` : ""));
  page.polled = false; // redrawing between two answers changes no rates
}

function showPlots(s) {
  const protocols = [...s.listeners, ...s.upstreams].map((one) => one.protocol); // that of a listener may be auto
  const kinds = {
    streams: s.listeners.length > 0,
    mqtt: protocols.some((p) => p.startsWith("mqtt")),
    calls: protocols.includes("grpc"),
  };
  $("plots-section").hidden = !kinds.streams;
  for (const p of plots) {
    if (!kinds[p.of]) p.plot.element.remove();
    else if (!p.plot.element.parentNode) $("plots").append(p.plot.element);
    p.plot.update(p.values(), history.time);
  }
  $("plots").dataset.plots = $("plots").childElementCount;
}

const maxProblems = 8;

function problemsOf(s, now) {
  const found = [...nearLimits(s), ...reconnectProblems(s)];
  if (!s.ready) found.push({ level: "bad", what: "not ready", why: s.reason, where: "listeners" });
  else if (s.reason) found.push({ level: "warn", what: "ready, but with a problem", why: s.reason, where: "listeners" });
  if (s.failed_reload) found.push({ level: "warn", what: "the latest reload failed, and the previous configuration is still in use", why: s.failed_reload.problems.join("; "), where: "events" });
  for (const what of s.problems || []) found.push({ level: "warn", what, where: "events" });
  const failed = failedUpgrade(s, now);
  if (failed) found.push(failed);
  for (const u of s.upstreams) {
    if (!u.endpoints.length && u.protocol) found.push({ level: "bad", what: `upstream ${u.name} has no endpoints`, where: "upstreams" });
    for (const e of u.endpoints) {
      const st = endpointState(e);
      if (st.rank < 3) found.push({ level: st.level, what: `${endpointLabel(e)} in upstream ${u.name} is ${st.word}${downSince(e)}`, why: e.reason, where: "upstreams", rank: st.rank });
    }
    for (const n of u.exhook?.nodes || []) {
      if (n.hooks === "missing") found.push({ level: "bad", what: `${nodeName(n)} runs without the hooks of upstream ${u.name} and may accept every client`, why: n.reason, where: "upstreams" });
      if (n.hooks === "partial") found.push({ level: "warn", what: `${nodeName(n)} may not call all hooks of upstream ${u.name}`, why: n.reason, where: "upstreams" });
    }
    if (u.discovery_error) found.push({ level: "warn", what: `cannot watch the Kubernetes pods of upstream ${u.name}`, why: u.discovery_error, where: "upstreams" });
    for (const n of u.unmatched_nodes || []) found.push({ level: "warn", what: `${n.node} cannot be matched to an endpoint of upstream ${u.name}, so it would get clients even while its hooks are missing`, why: n.reason, where: "upstreams" });
    for (const d of u.exhook?.drift || []) found.push({ level: "warn", what: `the hooks registered at ${d.node} differ from those that upstream ${u.name} serves`, why: drift(d), where: "upstreams" });
  }
  for (const m of s.drains.moves || []) {
    if (m.paused) found.push({ level: "warn", what: `the move from ${evictedFrom(m)} is paused`, why: m.paused, where: "upstreams" });
  }
  for (const c of s.certificates) {
    const x = expiry(c, now);
    if (x.level === "bad" || x.level === "warn") found.push({ level: x.level, what: `${c.file}: ${x.problem || x.word}`, why: c.error, where: "certificates" });
  }
  const silent = s.members.filter((m) => !m.alive && !m.left);
  if (silent.length) found.push({ level: "warn", what: `${plural(silent.length, "gossip member is", "gossip members are")} unreachable`, why: silent.slice(0, 5).map((m) => m.host).join(", "), where: "members" });
  const order = { bad: 0, warn: 1, drain: 2 };
  found.sort((a, b) => order[a.level] - order[b.level]);
  if (found.length <= maxProblems) return found.map(bare);
  const rest = found.length - maxProblems + 1;
  return [...found.slice(0, maxProblems - 1).map(bare), { level: "warn", what: `${count(rest)} more problems`, where: "upstreams" }];
}

const bare = ({ level, what, why, where }) => ({ level, what, why: why || "", where });

// showPresence shows how old the data is, and what is allowed.
function showPresence() {
  const now = Date.now(), age = lastAnswer ? (now - lastAnswer) / 1000 : 0;
  const gone = failure || (lastAnswer && now - lastAnswer > late && !document.hidden);
  document.body.classList.toggle("stale", Boolean(gone));
  const banner = $("away");
  banner.hidden = !gone;
  if (gone) {
    const shown = lastAnswer ? `mqedge has not responded for ${span(age)}. This page shows the state at ${clock(new Date(lastAnswer))}.` : "mqedge has not responded yet.";
    text(banner, shown + (failure?.why ? ` (${failure.why})` : ""));
    text($("updated"), "");
  } else {
    text($("updated"), lastAnswer ? `updated ${dateTime(new Date(lastAnswer))} ${zone(new Date(lastAnswer))}` : "");
  }
  showAccess();
}

function showAccess() {
  const has = Boolean(token.get());
  const words = { open: "", token: may.allowed ? "" : "read-only", refused: "read-only" };
  let note = words[may.changes] || "";
  if (may.changes === "refused") note = "read-only: admin.token_file is not set";
  text($("access"), note);
  $("access").title = may.allowed ? "" : may.reason;
  $("token").hidden = may.changes !== "token";
  text($("token"), has && may.allowed ? "Forget token" : "Enter token…");
  $("reload").hidden = !may.allowed;
  for (const b of document.querySelectorAll("header button, button.changes")) b.disabled = Boolean(failure);
}

$("reload").onclick = () => actions.reload(poll);
$("token").onclick = () => {
  if (token.get() && may.allowed) {
    token.set("");
    poll();
  } else actions.askToken(poll);
};
document.addEventListener("visibilitychange", () => (document.hidden ? clearTimeout(timer) : poll()));
setInterval(showPresence, 1000);
poll();
