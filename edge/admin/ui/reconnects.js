// Client ids that reconnect unusually often, with their addresses and the likely cause, and addresses with many short connections.

import { get } from "./api.js";
import { idOf, idQuery } from "./clientid.js";
import { $, el, state, text } from "./dom.js";
import { clock, count } from "./format.js";
import { Table } from "./table.js";

const limit = 25, maxSources = 4;

const causes = {
  shared_id: "shared client id", takeover: "replaces its open connection", closed_by_broker: "closed by the broker", closed_by_client: "closed by the client",
};

const changingIDs = "A device loops with random ids, or many devices behind a NAT each connect briefly.";

export class Reconnects {
  constructor() {
    this.table = new Table("Client ids that reconnect unusually often", [
      { label: "Client id", kind: "name", value: idOf },
      { label: "Addresses", kind: "node", value: showSources },
      { label: "Likely cause", kind: "state", value: (c) => state(c.active ? "warn" : "info", cause(c), c.explanation) },
      { label: "Upstream", kind: "state", value: (c) => state("plain", c.upstream, c.nodes && `on ${c.nodes.join(", ")}`) },
      { label: "Connections", kind: "number", value: (c) => count(c.count) },
      { label: "Latest", kind: "number", value: (c) => clock(new Date(c.time)) },
    ], { stack: true });
    this.addresses = new Table("Addresses with many short connections", [
      { label: "Address", kind: "name", value: (a) => a.address },
      { label: "Likely cause", kind: "state", value: (a) => state("info", "changing client ids", `${changingIDs} For example: ${details(a)}.`) },
      { label: "Short connections", kind: "number", value: (a) => count(a.count) },
      { label: "Latest", kind: "number", value: (a) => clock(new Date(a.time)) },
    ], { stack: true });
    this.note = el("p", { class: "muted" });
    $("reconnects").append(this.table.element, this.addresses.element, this.note);
  }

  fetch() {
    return get(`api/v1/reconnects?limit=${limit}`);
  }

  update({ clients, total, incomplete, addresses = [], total_addresses: totalAddresses = 0 }) {
    $("reconnects").hidden = !clients.length && !addresses.length;
    this.table.element.hidden = !clients.length;
    this.addresses.element.hidden = !addresses.length;
    this.addresses.update(addresses.map((a) => ({ ...a, key: a.address })));
    this.table.update(clients.map((c, i) => ({ ...c, key: `${i}|${idQuery(c)}` })));
    text(this.note, [
      total > clients.length && `Showing ${clients.length} of ${count(total)} client ids; mqedge reconnects --limit ${total} shows all.`,
      totalAddresses > addresses.length && `Showing ${addresses.length} of ${count(totalAddresses)} addresses.`,
      incomplete && "More client ids reconnect often than mqedge can track.",
      "This list covers the last hour, and only connections through this edge.",
    ].filter(Boolean).join(" "));
  }
}

const cause = (c) => (c.same_silence_seconds ? "lost when idle" : causes[c.pattern] || c.pattern) + (c.active ? "" : " (stopped)");

// showSources lists the addresses. Their details are shown if an address alone does not tell the devices apart.
function showSources(c, cell) {
  const ambiguous = new Set(c.sources.map((s) => s.address)).size < c.sources.length;
  const sources = c.sources.slice(0, maxSources).map((s) => [s.address, ambiguous ? details(s) : s.common_name]).sort();
  const more = c.sources.length - sources.length, key = JSON.stringify([sources, more]);
  if (cell.dataset.key === key) return; // Replacing the text would clear the user's selection.
  cell.dataset.key = key;
  cell.replaceChildren(
    ...sources.map(([address, detail]) => el("div", {}, el("code", {}, address), detail && el("span", { class: "why" }, detail))),
    more ? el("div", { class: "muted" }, `and ${more} more`) : "");
}

function details(s) {
  return [
    s.common_name && `certificate ${s.common_name}`, s.username && `user ${s.username}`, `listener ${s.listener}`, `MQTT ${s.mqtt_version}`, `keepalive ${s.keepalive} s`,
  ].filter(Boolean).join(", ");
}
