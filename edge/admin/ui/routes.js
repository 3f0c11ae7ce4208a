// The routes of each listener that has some, with their shares and connected clients.

import { $, el, state, text } from "./dom.js";
import { count, dateTime, plural, whyPaused } from "./format.js";
import { Table } from "./table.js";

export class Routes {
  constructor() {
    this.table = new Table("Routes", [
      { label: "Listener", kind: "name", value: (r) => r.listener },
      { label: "Conditions", kind: "state", value: (r) => state("plain", r.name || "all other clients", manualShare(r)) },
      { label: "Upstream", kind: "text", value: destination },
      { label: "Share", kind: "number", value: (r) => (r.manual || r.share < 100 ? `${r.share}%` : "–") },
      { label: "Connected", kind: "number", value: (r) => (r.upstream ? count(r.connections) : "–") },
      { label: "Total", kind: "number", value: (r) => count(r.clients_total) },
    ], { stack: true });
    this.moves = el("p", { class: "moves" });
    const legend = el("p", { class: "muted" },
      "The first matching route applies. Connected counts the listener's open MQTT and TCP connections to the upstream, so routes to the same " +
      "upstream show the same number. Total counts the clients that have taken the route.");
    $("routes").append(this.table.element, this.moves, legend);
  }

  update(listeners) {
    const rows = listeners.flatMap((l) => (l.routes || []).map((r, i) => ({
      ...r, key: `${l.name}|${i}`, listener: l.name, manual: l.shares?.by_hand.find((s) => s.route === r.name && s.upstream === r.upstream),
    })));
    $("routes").hidden = !rows.length;
    this.table.update(rows);
    text(this.moves, listeners.filter((l) => l.shares?.move && !l.shares.move.ended).map(progress).join("\n"));
  }
}

const destination = (r) => r.upstream || (r.redirect ? `redirected to ${r.redirect}` : "refused");

function manualShare({ manual }) {
  return manual && `The share was set ${manual.by} at ${dateTime(new Date(manual.since))}. The configuration file says ${manual.share_in_file}%.`;
}

// progress says how far the clients of a listener have moved since a share changed.
function progress({ name, shares: { move } }) {
  const moved = `Listener ${name}: ${count(move.moved)} of ${plural(move.clients, "client")} moved to the new upstream.`;
  if (move.paused) return `${moved} The move is paused: ${whyPaused(move)}.`;
  return move.waiting_for ? `${moved} The move waits for an endpoint of ${move.waiting_for.join(", ")}.` : moved;
}
