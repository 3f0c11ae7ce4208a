// The recent history of the client id that was searched for.

import { edgeColumn } from "./alledges.js";
import { get } from "./api.js";
import { idQuery } from "./clientid.js";
import { $, el, state, text } from "./dom.js";
import { clock, keepalive, plural, span } from "./format.js";
import { Table } from "./table.js";

export class DeviceHistory {
  constructor() {
    this.table = new Table("Recent history of the client id", [
      { label: "Time", kind: "name", value: (e) => clock(new Date(e.time)) },
      { label: "What happened", kind: "state", value: (e) => state("plain", outcome(e), [e.explanation, e.remedy].filter(Boolean).join("; ")) },
      edgeColumn,
      { label: "Address", kind: "text", value: (e) => e.address },
      { label: "Node", kind: "text", value: (e) => e.node || e.endpoint || "–" },
      { label: "Lasted", kind: "number", value: (e) => (e.kind === "refused" ? "–" : span(Math.round(e.lasted_seconds))) },
      { label: "Silent", kind: "number", value: (e) => (e.kind === "ended" ? span(Math.round(e.silence_seconds)) : "–") },
      { label: "Keepalive", kind: "number", value: (e) => (e.kind === "refused" ? "–" : keepalive(e.keepalive)) },
    ], { stack: true });
    this.diagnosis = el("p", { class: "warn" });
    this.reach = el("p", { class: "muted" });
    $("device").append(this.diagnosis, this.table.element, this.reach);
  }

  // fetch returns null without an id.
  async fetch(id) {
    if (!id) return null;
    return get("api/v1/connections/history?" + idQuery({ client_id: id }));
  }

  show(report) {
    $("device").hidden = !report;
    if (!report) return;
    const { events, diagnosis, edges = "this edge" } = report, since = clock(new Date(report.since));
    this.table.update(events.map((e, i) => ({ ...e, key: String(i) })));
    this.table.element.hidden = !events.length;
    text(this.diagnosis, diagnosis || "");
    text(this.reach, events.length ? `The history on ${edges} is complete since ${since}.`
      : `No connection with exactly this id has ended on ${edges} since ${since}.`);
  }
}

function outcome(e) {
  if (e.kind === "refused") return `refused ${plural(e.attempts, "time")}: ${e.reason}`;
  if (e.kind === "moved") return `moved: ${e.reason}`;
  if (e.disconnect_by !== e.ended_by) return `ended by ${e.ended_by}: ${e.reason}`;
  return `ended by ${e.ended_by}: DISCONNECT 0x${e.disconnect_code.toString(16).toUpperCase().padStart(2, "0")}`;
}
