// The dashboard's section on upstreams. Each upstream has a table of its endpoints. An upstream that serves ExHook has three more tables:
// its hooks, the EMQX nodes that call it, and its queues.

import * as actions from "./actions.js";
import { $, el, state, text } from "./dom.js";
import { DrainTables } from "./drains.js";
import { count, dateTime, plural, rate, seconds, span } from "./format.js";
import { census, inService, nodeRows } from "./nodes.js";
import { Spark } from "./plot.js";
import { actionColumn, Table } from "./table.js";

// peak returns the highest number of connections that an endpoint has had, and puts the time of that peak into the cell's tooltip.
function peak(e, cell) {
  cell.title = e.peak_at ? `at ${dateTime(new Date(e.peak_at))}` : "";
  cell.classList.toggle("none", Boolean(e.children));
  // The row of a node shows no peak. Its ports may have had their peaks at different times, so their sum could be too high.
  return e.children ? "" : count(e.peak_connections);
}

const outOfService = { label: "Time not up", kind: "number", sort: (e) => e.out_of_service_seconds || 0, value: (e, cell) => {
  cell.title = e.counted_since ? `counted since ${dateTime(new Date(e.counted_since))}` : "";
  cell.classList.toggle("none", !e.out_of_service_seconds);
  return e.counted_since ? span(e.out_of_service_seconds) : e.children ? "" : "–";
} };

// countedSince returns the note below the tables, which says when the edge began to count the columns "Peak" and "Time not up".
function countedSince(upstreams) {
  const first = upstreams.flatMap((u) => u.endpoints).reduce((min, e) => Math.min(min, Date.parse(e.counted_since) || Infinity), Infinity);
  return isFinite(first) ? `Peaks and times not up count since ${dateTime(new Date(first))}, or since an endpoint appeared.` : "";
}

const isMQTT = (u) => u.protocol.startsWith("mqtt");

export class Upstreams {
  // page is the state that all parts of the dashboard share, such as the history, the rates and the drains. page.allowed() says whether the
  // user may make changes, and page.changed is to be called after a change.
  constructor(page) {
    this.page = page;
    this.views = new Map();
    this.none = el("p", { class: "muted" }, "No upstreams are configured.");
    this.drains = new DrainTables(page);
    $("pools").append(this.none);
    this.counted = el("p", { class: "counted muted" });
    $("pools").after(this.drains.element, this.counted);
    for (const id of ["filter", "only"]) $(id).addEventListener("input", () => this.update(this.shown || []));
  }

  update(upstreams) {
    this.shown = upstreams;
    this.drains.update(upstreams);
    text(this.counted, countedSince(upstreams));
    this.none.hidden = upstreams.length > 0;
    const names = new Set(upstreams.map((u) => u.name));
    for (const [name, view] of this.views) {
      if (!names.has(name)) {
        view.element.remove();
        this.views.delete(name);
      }
    }
    let previous = this.none;
    for (const u of [...upstreams].sort((a, b) => isMQTT(b) - isMQTT(a))) { // MQTT upstreams are shown first.
      const calls = u.protocol === "grpc";
      let view = this.views.get(u.name);
      if (view && view.calls !== calls) {
        view.element.remove();
        view = null;
      }
      if (!view) {
        view = new View(u.name, calls, this.page);
        this.views.set(u.name, view);
      }
      if (previous.nextSibling !== view.element) previous.after(view.element);
      previous = view.element;
      view.update(u, $("filter").value.trim().toLowerCase(), $("only").checked);
    }
  }
}

// A View shows one upstream. calls is true for a gRPC upstream, whose table counts calls instead of connections.
class View {
  constructor(name, calls, page) {
    Object.assign(this, { name, calls, page });
    this.summary = el("span", { class: "muted" });
    this.spark = new Spark(page.history.points());
    this.rebalance = el("button", {
      type: "button", class: "changes", "aria-label": `Rebalance ${name}`, onclick: () => actions.rebalance(page.drains, this.upstream, page.changed),
    }, "Rebalance…");
    this.empty = el("p", { class: "muted" });
    this.endpoints = new Table(`Endpoints of ${name}`, calls ? this.callColumns() : this.streamColumns(), { sortable: true, stack: true });
    this.element = el("div", { class: "pool" },
      el("div", { class: "bar" }, el("h3", {}, name), this.summary, el("span", { class: "grow" }), this.spark.element, this.rebalance),
      this.endpoints.element, this.empty);
  }

  // first returns the leading columns, which are the same for upstreams that carry connections and upstreams that carry gRPC calls.
  first() {
    return [
      { label: "Endpoint", kind: "name", sort: (r) => r.label, value: label },
      { label: "State", kind: "state", sort: (r) => r.rank, value: (r) => r.cell },
    ];
  }

  streamColumns() {
    return [...this.first(),
      { label: "Active", kind: "number", sort: (r) => r.connections, value: (r) => count(r.connections) + (r.max_connections ? ` of ${count(r.max_connections)}` : "") },
      { label: "Peak", kind: "number", sort: (r) => r.peak_connections || 0, value: peak },
      { label: "New/s", kind: "number", sort: (r) => r.rate || 0, value: (r) => rate(r.rate) },
      { label: "Failures", kind: "number", sort: (r) => r.failures_total, value: (r) => count(r.failures_total) },
      { label: "CONNACK", kind: "number", sort: (r) => r.answer_seconds || 0, value: (r) => seconds(r.answer_seconds) },
      outOfService,
      { label: "Weight", kind: "number minor", sort: (r) => r.weight, value: (r) => count(r.weight) },
      { label: "Source", kind: "text minor", sort: (r) => r.source, value: (r) => r.source },
      this.action()];
  }

  callColumns() {
    return [...this.first(),
      { label: "In flight", kind: "number", sort: (r) => r.provider?.in_flight || 0, value: (r) => count(r.provider?.in_flight) },
      { label: "Calls/s", kind: "number", sort: (r) => r.rate || 0, value: (r) => rate(r.rate) },
      { label: "Failures", kind: "number", sort: (r) => r.provider?.failures || 0, value: (r) => count(r.provider?.failures) },
      { label: "Latency", kind: "number", sort: (r) => r.provider?.seconds || 0, value: (r) => seconds(r.provider?.seconds) },
      outOfService,
      { label: "Weight", kind: "number minor", sort: (r) => r.weight, value: (r) => count(r.weight) },
      { label: "Source", kind: "text minor", sort: (r) => r.source, value: (r) => r.source },
      this.action()];
  }

  action() {
    return actionColumn((r) => {
      const drained = (r.children || [r]).every((e) => e.manual);
      return this.page.allowed() && {
        verb: drained ? "Enable" : "Drain", object: `${r.children ? r.node : r.address} of ${this.name}`,
        run: () => (drained ? actions.enable : actions.drain)(this.page.drains, this.upstream, r, this.page.changed),
      };
    });
  }

  update(u, filter, only) {
    this.upstream = u;
    this.rebalance.hidden = !this.page.allowed() || u.rebalances || u.removed || u.endpoints.length < 2;
    const rates = this.page.rates, before = new Map(this.all?.map((r) => [r.address, r.rate]));
    const drained = new Map(this.page.drains.drained?.filter((d) => d.upstream === u.name && !d.gone).map((d) => [d.endpoint, d]));
    this.all = u.endpoints.map((e) => {
      const total = this.calls ? e.provider?.calls || 0 : e.connects_total;
      // Only an operator's drain gets an Enable button. An endpoint also has the state "draining" if its health check or its host asks for
      // that, and Enable would not end such a drain.
      const manual = drained.get(e.address);
      return { ...e, manual, rate: this.page.polled ? rates.of(`endpoint|${u.name}|${e.address}`, total) : before.get(e.address) ?? null };
    });
    const matches = (r) => [u.name, r.node, r.name, r.address, r.state, r.reason, r.source, ...details(r)].join(" ").toLowerCase().includes(filter);
    const healthy = (r) => inService(r) && !r.reason;
    const rows = nodeRows(this.all, details).filter((r) => (r.children || [r]).some((e) => matches(e) && !(only && healthy(e))));
    const shown = rows.flatMap((r) => r.children || r);
    this.endpoints.update(rows);
    this.endpoints.element.hidden = !shown.length;
    this.empty.hidden = shown.length > 0;
    text(this.empty, u.endpoints.length ? "No endpoint matches the filter." : "No endpoints have been discovered for this upstream yet.");
    text(this.summary, summary(u, shown));
    this.spark.update(this.page.history.of("upstream", u.name, this.calls ? "call_rate" : "connections"));
    this.hooks(u.exhook);
  }

  hooks(x) {
    if (!x) return;
    this.hookTable ||= this.addTable(new Table(`Hooks of ${this.name}`, [
      { label: "Hook", kind: "name", sort: (r) => r.name, value: (r) => r.name },
      { label: "Hook servers", kind: "number", sort: (r) => r.providers, value: (r) => count(r.providers) },
      { label: "Calls/s", kind: "number", sort: (r) => r.rate || 0, value: (r) => rate(r.rate) },
      { label: "Mean latency", kind: "number", sort: (r) => r.mean || 0, value: (r) => seconds(r.mean) },
      { label: "Errors", kind: "number", sort: (r) => r.errors, value: (r) => count(r.errors) },
      { label: "Fallbacks", kind: "number", sort: (r) => r.fallbacks, value: (r) => count(r.fallbacks) },
      { label: "Dropped", kind: "number", sort: (r) => r.early_dropped, value: (r) => count(r.early_dropped) },
    ], { sortable: true }), "Hooks", "No hook has been called, and no hook server has registered one.");
    this.nodeTable ||= this.addTable(new Table(`EMQX nodes that call ${this.name}`, [
      { label: "EMQX node", kind: "name", sort: (r) => r.name, value: nodeName },
      { label: "Hooks in sync", kind: "state", value: hooksInSync },
      { label: "Version", kind: "text", value: (r) => r.version },
      { label: "Protocol", kind: "text", value: hookProtocol },
      { label: "Calls/s", kind: "number", sort: (r) => r.rate || 0, value: (r) => rate(r.rate) },
    ], { sortable: true, stack: true }), "EMQX nodes", "No EMQX node has called yet.");
    this.queueTable ||= this.addTable(new Table(`Queues of ${this.name}`, [
      { label: "Queue", kind: "name", value: (r) => r.name },
      { label: "State", kind: "state", value: (r) => (r.failing ? state("warn", "deliveries are failing", "") : state("info", "waiting", "")) },
      { label: "Calls", kind: "number", value: (r) => count(r.waiting) },
      { label: "Oldest", kind: "number", value: (r) => (r.oldest_seconds < 60 ? seconds : span)(r.oldest_seconds) },
    ], { stack: true }), "Queues", "No call is waiting for a hook server.");
    this.fillTable(this.queueTable, (x.queues || []).filter((q) => q.waiting).map((q) => ({ ...q, key: q.name })));
    if (!this.page.polled) return;
    const rates = this.page.rates;
    this.fillTable(this.hookTable, x.hooks.map((h) => ({
      ...h, key: h.name, rate: rates.of(`hook|${this.name}|${h.name}`, h.calls), mean: rates.mean(`mean|${this.name}|${h.name}`, h.seconds, h.calls),
    })));
    this.fillTable(this.nodeTable, x.nodes.map((n) => ({
      ...n, key: n.name + n.protocol, rate: rates.of(`node|${this.name}|${n.name}|${n.protocol}`, n.calls), drift: drift(x.drift.find((d) => d.node === n.name)),
    })));
  }

  addTable(table, title, nothing) {
    const none = el("p", { class: "muted" }, nothing);
    this.element.append(el("h4", {}, title), table.element, none);
    return { table, none };
  }

  fillTable({ table, none }, rows) {
    table.update(rows);
    table.element.hidden = !rows.length;
    none.hidden = rows.length > 0;
  }
}

// label writes the first cell of a row, with the node in bold.
function label(r, cell) {
  if (cell.dataset.key === r.label) return;
  cell.dataset.key = r.label;
  const node = r.role === "port" ? "" : r.node || "";
  cell.replaceChildren(el("span", {}, node && el("b", {}, node), r.label.slice(node.length)));
}

// details returns the notes that follow the reason in an endpoint's State cell, such as "3 connections left on edge2".
function details(e) {
  const parts = [];
  if (e.announcement && e.source !== "gossip") parts.push(e.announcement === "none" ? "not announced" : `also announced as ${e.announcement}`);
  for (const other of e.manual?.elsewhere || []) parts.push(`${plural(other.connections, "connection")} left on ${other.edge}`);
  const p = e.provider;
  if (p) {
    if (p.limit) parts.push(`overloaded, limited to ${plural(p.limit, "call")} in flight`);
    if (p.nodes?.length) parts.push("loaded for " + p.nodes.join(", "));
    if (p.hooks?.length) parts.push(plural(p.hooks.length, "hook"));
    if (p.last_error) parts.push("the last failed call: " + p.last_error);
  }
  return parts;
}

// nodeName returns the name of an EMQX node, or a placeholder, because EMQX 4.3 does not send its name at first.
const nodeName = (n) => n.name || "(unnamed)";

// hooksInSync returns the cell that says whether an EMQX node has loaded its hooks, and whether these hooks match what the hook servers
// have registered.
function hooksInSync(n) {
  if (n.hooks === "missing") return state("bad", "no hooks", "It may accept every client: " + n.reason);
  if (n.hooks === "partial") return state("warn", "some hooks missing", n.reason);
  if (n.drift) return state("warn", "no", n.drift);
  if (n.hooks === "unconfirmed" && n.reason) return state("warn", "unconfirmed", n.reason);
  return n.hooks === "unconfirmed" ? state("info", "not called yet", "") : state("ok", "yes", "");
}

function drift(d) {
  if (!d) return "";
  const parts = [];
  if (d.unknown?.length) parts.push(`EMQX does not call ${d.unknown.join(", ")} until you disable its ExHook server and enable it again (while it is disabled, edges refuse new clients or EMQX admits them all)`);
  if (d.unserved?.length) parts.push("EMQX calls hooks that no hook server has registered: " + d.unserved.join(", "));
  return parts.join("; ");
}

function summary(u, shown) {
  const parts = [census(u.endpoints)];
  if (u.removed) parts.unshift("removed from the configuration");
  const waiting = u.exhook?.waiting || 0, early = u.exhook?.early_waiting || 0;
  if (waiting) parts.push(`${plural(waiting, "call is", "calls are")} waiting for a hook server`);
  if (early) parts.push(`${plural(early, "notification is", "notifications are")} queued`);
  if (shown.length < u.endpoints.length) parts.push(`${count(shown.length)} shown`);
  return (u.protocol ? u.protocol + " · " : "") + parts.join(" · ");
}

// hookProtocol returns the ExHook version in which a node calls. If mqedge converts the calls for the hook servers, the result has both
// versions, as in "v3 as v2".
function hookProtocol(n) {
  const converted = n.called_as !== n.protocol;
  return (converted ? `${n.protocol} as ${n.called_as}` : n.protocol).replaceAll("emqx.exhook.", "");
}
