// The dashboard's table of listeners. Each row has a listener's addresses, connections and traffic, and a small plot of its connections.

import { $, el, state } from "./dom.js";
import { bytes, count, plural, rate } from "./format.js";
import { Spark } from "./plot.js";
import { Table } from "./table.js";

export class Listeners {
  constructor(history) {
    const spark = (r, cell) => {
      cell.spark ||= new Spark(history.points());
      if (!cell.firstChild) cell.append(cell.spark.element);
      cell.spark.update(history.of("listener", r.name, "active"));
    };
    const now = (r, series) => history.latest("listener", r.name, series);
    this.table = new Table("Listeners", [
      { label: "Listener", kind: "name", sort: (r) => r.name, value: (r) => r.name },
      { label: "Address", kind: "state", value: (r) => state("plain", r.addresses.join(", "), why(r)) },
      { label: "Protocol", kind: "text", sort: protocol, value: protocol },
      { label: "Active", kind: "number", sort: (r) => r.active, value: (r) => count(r.active) },
      { label: "New/s", kind: "number", sort: (r) => now(r, "accepted") || 0, value: (r) => rate(now(r, "accepted")) },
      { label: "Refused", kind: "number", sort: refused, value: (r) => count(refused(r)) },
      { label: "Msgs in/s", kind: "number", sort: (r) => now(r, "messages_in") || 0, value: (r) => rate(now(r, "messages_in")) },
      { label: "Msgs out/s", kind: "number", sort: (r) => now(r, "messages_out") || 0, value: (r) => rate(now(r, "messages_out")) },
      { label: "In/s", kind: "number", sort: (r) => now(r, "bytes_in") || 0, value: (r) => bytes(now(r, "bytes_in")) },
      { label: "Out/s", kind: "number", sort: (r) => now(r, "bytes_out") || 0, value: (r) => bytes(now(r, "bytes_out")) },
      { label: "", hidden: "Connections, last ten minutes", kind: "node", value: spark },
    ], { sortable: true, stack: true });
    this.none = el("p", { class: "muted" }, "This process has no listeners and accepts no connections. An agent only announces its endpoints to the edges by gossip.");
    $("listeners").append(this.table.element, this.none);
  }

  update(listeners) {
    this.table.element.hidden = !listeners.length;
    this.none.hidden = listeners.length > 0;
    this.table.update(listeners.map((l) => ({ ...l, key: l.name })));
  }
}

const protocol = (l) => l.protocol + (l.tls ? " + TLS" : "");

// refused returns how many connections mqedge has refused on a listener, for all reasons together.
export function refused(l) {
  return Object.values(l.refused).reduce((a, b) => a + b, 0);
}

// why returns the note beside a listener's address. The note has what the columns cannot show, such as the reasons for refusals.
function why(l) {
  const parts = [];
  if (l.accepts) parts.push("accepts insecure TLS: " + l.accepts.join(", "));
  if (l.active_grpc && l.protocol !== "grpc") parts.push(`${count(l.active_grpc)} of the connections are for hooks`);
  if (l.waiting) parts.push(`${plural(l.waiting, "connection is", "connections are")} queued`);
  parts.push(tally("refused", l.refused), tally("CONNACK from the endpoints", l.declined), tally("requests refused", l.refused_requests));
  if (l.closed_early_total) parts.push(`closed early by the endpoint: ${count(l.closed_early_total)}`);
  return parts.filter(Boolean).join("; ");
}

// tally lists named counts with the highest count first, as in "refused: blocked 30, denied 2". It returns "" if no count is above 0.
function tally(label, counts) {
  const entries = Object.entries(counts || {}).filter(([, n]) => n).sort((a, b) => b[1] - a[1]);
  return entries.length ? `${label}: ${entries.map(([name, n]) => `${name} ${count(n)}`).join(", ")}` : "";
}
