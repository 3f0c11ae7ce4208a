// The table of listeners.

import { $, el, state } from "./dom.js";
import { bytes, count, rate } from "./format.js";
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
    this.none = el("p", { class: "muted" }, "No listeners: this process takes no connections. An agent only announces its endpoints to others by gossip.");
    $("listeners").append(this.table.element, this.none);
  }

  update(listeners) {
    this.table.element.hidden = !listeners.length;
    this.none.hidden = listeners.length > 0;
    this.table.update(listeners.map((l) => ({ ...l, key: l.name })));
  }
}

const protocol = (l) => l.protocol + (l.tls ? " + TLS" : "");

export function refused(l) {
  return Object.values(l.refused).reduce((a, b) => a + b, 0);
}

// why describes what the numbers of a listener do not show.
function why(l) {
  const parts = [];
  if (l.accepts) parts.push("accepts " + l.accepts.join(", "));
  if (l.active_grpc && l.protocol !== "grpc") parts.push(`${count(l.active_grpc)} of the connections are for hooks`);
  if (l.waiting) parts.push(`${count(l.waiting)} wait for their turn`);
  if (l.routes) parts.push("clients by route: " + l.routes.map((r) => `${r.name || "the rest"} ${count(r.clients_total)}`).join(", "));
  parts.push(...shares(l));
  const reasons = Object.entries(l.refused).filter(([, n]) => n).sort((a, b) => b[1] - a[1]);
  if (reasons.length) parts.push("refused: " + reasons.map(([r, n]) => `${r} ${count(n)}`).join(", "));
  return parts.join("; ");
}

// shares describes the shares in force, where they come from, and how far the clients have moved.
function shares(l) {
  const byHand = l.shares?.by_hand || [];
  const parts = (l.routes || []).flatMap((r) => {
    const set = byHand.find((s) => s.route === r.name && s.upstream === r.upstream);
    if (!set && r.share >= 100) return [];
    const source = set ? `set ${set.by} on ${new Date(set.since).toLocaleString()}, ${set.share_in_file}% in the file` : "as in the file";
    return [`${r.share}% of the clients go to ${r.upstream}, ${source} (${count(r.connections)} connected)`];
  });
  const move = l.shares?.move;
  if (move && !move.ended) parts.push(`${count(move.moved)} of ${count(move.clients)} clients have moved to their new upstream, ${count(move.clients - move.moved)} left to move`);
  if (move?.paused) parts.push("paused: " + move.paused);
  else if (move?.waiting_for) parts.push("waiting for an endpoint of " + move.waiting_for.join(", "));
  return parts;
}
