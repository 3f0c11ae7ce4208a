// The dashboard: requests the state every two seconds and shows it.

import { access, get, token } from "./api.js";
import * as actions from "./actions.js";
import { Attention, overallState } from "./attention.js";
import { Clients } from "./clients.js";
import { $, className, text } from "./dom.js";
import { clock, dateTime, plural, span, zone } from "./format.js";
import { History, Rates } from "./history.js";
import { Limits } from "./limits.js";
import { Listeners } from "./listeners.js";
import { Plots } from "./plots.js";
import { Reconnects } from "./reconnects.js";
import { RefusedClients } from "./refused.js";
import { Routes } from "./routes.js";
import { Certificates, Events, Members, spoken } from "./side.js";
import { showSuccessor, showUpgrade } from "./upgrade.js";
import { Upstreams } from "./upstreams.js";

const every = 2000, late = 3 * every; // milliseconds

const history = new History(), rates = new Rates(), events = new Events();
const may = { changes: "", allowed: false, read_token: false, reason: "", restricted: "" };
const page = { history, rates, now: 0, drains: {}, polled: false, allowed: () => may.allowed, changed: () => poll() };
const listeners = new Listeners(history), upstreams = new Upstreams(page), certificates = new Certificates(), members = new Members();
const clients = new Clients(page), refused = new RefusedClients(), limits = new Limits(), routes = new Routes(), reconnects = new Reconnects();
const attention = new Attention(), plots = new Plots(history, () => poll());

let failure = null; // why the latest request failed
let lastAnswer = null; // when it came
let locked = false; // reading needs a token that this page does not have
let started = "";
let timer, polling = false, again = false;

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
    const [h, details] = await Promise.all([get(`api/v1/history?since=${history.last}`), a.restricted ? null : fetchDetails(), plots.fetch()]);
    lastAnswer = Date.now();
    failure = null;
    locked = false;
    Object.assign(may, { read_token: false, restricted: "" }, a);
    shown = [s, h, details];
  } catch (err) {
    if (err.status === 401) lock();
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

// fetchDetails requests what needs sudo or a token. It returns null if the token has changed since the access was checked.
async function fetchDetails() {
  try {
    const [newEvents, blocked, reconnecting] = await Promise.all([
      get(`api/v1/events?since=${events.last}`), get("api/v1/blocked"), reconnects.fetch(), refused.refresh(),
    ]);
    return { newEvents, blocked, reconnecting };
  } catch (err) {
    if (err.status === 401) return null;
    throw err;
  }
}

// lock hides the data, and asks for the token once.
function lock() {
  $("main").hidden = true;
  for (const id of ["host", "about", "ready", "live"]) text($(id), "");
  document.title = "mqedge";
  Object.assign(may, { changes: "token", allowed: false, read_token: false, reason: "" });
  if (!locked) actions.askToken(poll);
  locked = true;
}

function show(s, h, details) {
  const now = Date.parse(s.time);
  $("main").hidden = false; // Until now its empty tables would have claimed that nothing is configured.
  history.add(h);
  rates.begin(now);
  Object.assign(page, { polled: true, now, drains: s.drains });
  text($("host"), s.host);
  text($("about"), `${s.version.version}${s.version.commit ? ` (${s.version.commit.slice(0, 12)})` : ""} · up ${span((now - Date.parse(s.version.started)) / 1000)}`);
  const { label, level } = overallState(s);
  text($("ready"), label);
  className($("ready"), `state ${level}`);
  listeners.update(s.listeners);
  routes.update(s.listeners);
  upstreams.update(s.upstreams);
  limits.update(s);
  certificates.update(s.certificates, now);
  members.update(s.members);
  plots.update(s);
  showUpgrade(s, now);
  showSuccessor(s);
  attention.update(s.attention, now);
  document.title = (s.attention.length ? `(${s.attention.length}) ` : "") + (s.host ? `${s.host} · mqedge` : "mqedge");
  $("restricted").hidden = Boolean(details);
  $("events").hidden = $("to-config").hidden = !details;
  if (details) showDetails(s, details);
  else explainRestriction();
  page.polled = false; // redrawing between two answers changes no rates
}

function showDetails(s, { newEvents, blocked, reconnecting }) {
  reconnects.update(reconnecting);
  clients.update(s, blocked);
  $("refused").hidden = !s.listeners.length;
  const news = events.add(newEvents);
  if (news.length) text($("live"), news.slice(-3).map(spoken).join(". ") + (news.length > 3 ? `. And ${plural(news.length - 3, "more event")}` : ""));
}

// explainRestriction replaces the sections that name clients.
function explainRestriction() {
  for (const id of ["clients", "to-clients", "reconnects", "refused"]) $(id).hidden = true;
  $("with-token").hidden = may.changes !== "token";
  $("without-token").hidden = may.changes === "token";
  text($("why-restricted"), may.restricted.charAt(0).toUpperCase() + may.restricted.slice(1) + ".");
}

// showPresence shows how old the data is, and what is allowed.
function showPresence() {
  const now = Date.now(), age = lastAnswer ? (now - lastAnswer) / 1000 : 0;
  const gone = failure || (lastAnswer && now - lastAnswer > late && !document.hidden);
  document.body.classList.toggle("stale", Boolean(gone));
  const banner = $("away");
  banner.hidden = !gone;
  if (locked) {
    text(banner, "This dashboard needs the token in admin.token_file or admin.read_token_file.");
    text($("updated"), "");
  } else if (gone) {
    const shown = lastAnswer ? `mqedge has not responded for ${span(age)}. This page shows the state at ${clock(new Date(lastAnswer))}.` : "mqedge has not responded yet.";
    text(banner, shown + (failure?.why ? ` (${failure.why})` : ""));
    text($("updated"), "");
  } else {
    text($("updated"), lastAnswer ? `updated ${dateTime(new Date(lastAnswer))} ${zone(new Date(lastAnswer))}` : "");
  }
  showAccess();
}

const hasValidToken = () => Boolean(token.get()) && (may.allowed || may.read_token);

function showAccess() {
  const words = { open: "", token: may.allowed || locked ? "" : "read-only" };
  let note = words[may.changes] || "";
  if (may.changes === "refused") note = "status only: the rest needs sudo or a token";
  if (may.changes === "token" && may.restricted && !locked) note = "status only: the rest needs the token";
  if (may.read_token) note = "read-only: changes need the token in admin.token_file";
  text($("access"), note);
  $("access").title = may.allowed ? "" : may.reason;
  $("token").hidden = may.changes !== "token";
  text($("token"), hasValidToken() ? "Forget token" : "Enter token…");
  $("reload").hidden = !may.allowed;
  for (const b of document.querySelectorAll("header button, button.changes")) b.disabled = Boolean(failure) && !locked;
}

$("reload").onclick = () => actions.reload(poll);
$("token").onclick = () => {
  if (hasValidToken()) {
    token.set("");
    poll();
  } else actions.askToken(poll);
};
document.addEventListener("visibilitychange", () => (document.hidden ? clearTimeout(timer) : poll()));
setInterval(showPresence, 1000);
poll();
