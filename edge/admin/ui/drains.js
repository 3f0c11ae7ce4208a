// The evictions of clients, the results of live moves, and the drains whose endpoint is gone.

import * as actions from "./actions.js";
import { el, state } from "./dom.js";
import { count, span, whyPaused } from "./format.js";
import { actionColumn, Table } from "./table.js";

const evictedFrom = (m) => (m.listener ? `listener ${m.listener}` : [m.node, m.upstream, m.endpoint].filter(Boolean).join(" ") || "all endpoints");

const pause = (seconds) => (seconds ? `${count(Math.max(Math.round(seconds * 1000), 1))} ms` : "–");

const fallbacksOf = (l) => Object.entries(l.fallbacks || {}).sort((a, b) => b[1] - a[1]).map(([why, n]) => `${count(n)} ${why}`).join(", ");

export class DrainTables {
  constructor(page) {
    this.page = page;
    this.element = el("div");
    this.evictions = this.section("Clients being moved", [
      { label: "From", kind: "name", value: evictedFrom },
      { label: "State", kind: "state", value: (m) => (m.paused ? state("warn", "paused", whyPaused(m)) : state("drain", "moving", m.live ? `${count(m.live)} moved live` : "")) },
      { label: "Reason", kind: "text", value: (m) => m.reason },
      { label: "Remaining", kind: "number", value: (m) => count(m.left) },
      { label: "Moved", kind: "number", value: (m) => count(m.moved) },
      { label: "Time left", kind: "number", value: (m) => span(m.remaining_seconds) },
    ]);
    this.live = this.section("Live moves", [
      { label: "Upstream", kind: "name", value: (l) => l.upstream },
      { label: "Fallbacks", kind: "text", value: (l) => fallbacksOf(l) || "none" },
      { label: "Moved", kind: "number", value: (l) => count(l.moved) },
      { label: "Median pause", kind: "number", value: (l) => pause(l.pause_p50_seconds) },
      { label: "99th percentile", kind: "number", value: (l) => pause(l.pause_p99_seconds) },
      { label: "Longest", kind: "number", value: (l) => pause(l.pause_max_seconds) },
    ]);
    this.gone = this.section("Drained endpoints that no longer exist", [
      { label: "Endpoint", kind: "name", value: (d) => [d.node, d.name !== d.node && d.name, d.address].filter(Boolean).join(" ") },
      { label: "State", kind: "state", value: (d) => state("drain", "gone", `${d.reason}; the drain applies again if the endpoint returns`) },
      { label: "Upstream", kind: "text", value: (d) => d.upstream },
      actionColumn((d) => page.allowed() && {
        verb: "Enable", object: `${d.address} of ${d.upstream}`, run: () => actions.enable(page.drains, { name: d.upstream, endpoints: [] }, d, page.changed),
      }),
    ]);
  }

  // section returns a function that shows the given rows. The table is part of the page only while it has some.
  section(title, columns) {
    const table = new Table(title, columns, { stack: true });
    const element = el("div", { class: "pool" }, el("div", { class: "bar" }, el("h3", {}, title)), table.element);
    return (rows) => {
      table.update(rows);
      if (!rows.length) element.remove();
      else if (!element.isConnected) this.element.append(element);
    };
  }

  update(upstreams) {
    const { moves, live, drained } = this.page.drains;
    const nodeOf = (m) => upstreams.find((u) => u.name === m.upstream)?.endpoints.find((e) => e.address === m.endpoint)?.node;
    this.evictions((moves || []).map((m, i) => ({ ...m, node: nodeOf(m), key: String(i) })));
    this.live((live || []).map((l) => ({ ...l, key: l.upstream })));
    this.gone((drained || []).filter((d) => d.gone).map((d) => ({ ...d, address: d.endpoint, key: `${d.upstream} ${d.endpoint}` })));
  }
}
