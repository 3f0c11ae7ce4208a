// The rows of an upstream's table: its endpoints by node, with the states that the edge has decided.

import { state } from "./dom.js";
import { clock, count, plural } from "./format.js";
import { compare, groupBy } from "./table.js";

// levels has the colour of each state, the worst first.
const levels = { down: "bad", withheld: "warn", absent: "drain", draining: "drain", unknown: "open", up: "ok" };

const rankOf = (word) => Object.keys(levels).indexOf(word);

// inService is admin.State.InService: the endpoint gets its share of the new clients.
export const inService = (e) => e.state === "up" || e.state === "unknown";

const responses = { up: "responds", down: "not responding", unknown: "not checked" };

// explained returns the state of an endpoint for its cell. more are further details.
function explained(e, more) {
  const since = e.down_since ? ` since ${clock(new Date(e.down_since))}` : "";
  const word = e.state;
  const why = (...parts) => [...parts, ...more].filter(Boolean).join("; ");
  if (word === "draining") return state(levels[word], word, why(responses[e.health] + since, e.reason));
  return state(levels[word] || "info", word + since, why(e.reason || (word === "unknown" && "not reached yet")));
}

// isLike is admin.Endpoint.IsLike: the same state for the same reason, apart from counts and times.
const isLike = (a, b) => a.state === b.state && a.health === b.health && (a.cause && a.cause === b.cause || a.reason === b.reason);

// ownName returns the name of an endpoint, unless that of its node says the same.
const ownName = ({ name, node = "" }) => (name && node !== name && !node.startsWith(name + ".") && !node.startsWith(name + "@") ? name : "");

const labelOf = (...parts) => parts.filter(Boolean).join(" ");

// nodeRows returns one row for each node, the worst first. That of a node with several ports has their totals, and their rows as children.
// details returns further texts for an endpoint's state.
export function nodeRows(endpoints, details) {
  const nodes = groupBy(endpoints, (e) => (e.node ? `node ${e.node}` : e.address));
  const rows = [...nodes].map(([key, ports]) => (ports.length > 1 ? nodeRow(key, ports, details) : endpointRow(ports[0], ports[0].node, details)));
  return rows.sort(worstFirst);
}

const worstFirst = (a, b) => a.rank - b.rank || b.noted - a.noted || compare(a.node || "", b.node || "") || compare(a.address, b.address);

function endpointRow(e, node, details) {
  const cell = explained(e, details(e));
  return { ...e, key: e.address, label: labelOf(node, ownName(e), e.address), cell, level: cell.level, rank: rankOf(e.state), noted: Boolean(e.reason) };
}

function nodeRow(key, ports, details) {
  const children = ports.map((e) => ({ ...endpointRow(e, "", details), role: "port" })).sort(worstFirst);
  const { node, address, rank, noted, level } = children[0];
  let cell = state(level, tally(ports), "");
  if (ports.every((e) => isLike(e, ports[0]))) { // What is true of all ports is said once.
    cell = explained(ports[0], []);
    for (const port of children) port.cell = state(level, port.state, details(port).join("; "));
  }
  return { ...totals(ports), key, role: "total", label: node, node, address, cell, level, rank, noted, children };
}

function totals(ports) {
  const sum = (read) => ports.reduce((n, e) => n + (read(e) || 0), 0), max = (read) => Math.max(...ports.map((e) => read(e) || 0));
  const ofProviders = (field) => sum((e) => e.provider?.[field]);
  return {
    connections: sum((e) => e.connections), failures_total: sum((e) => e.failures_total), weight: sum((e) => e.weight),
    rate: ports.some((e) => e.rate != null) ? sum((e) => e.rate) : null, answer_seconds: max((e) => e.answer_seconds), source: "",
    provider: { in_flight: ofProviders("in_flight"), failures: ofProviders("failures"), seconds: max((e) => e.provider?.seconds) },
  };
}

// tally counts endpoints by their states, such as "2 up, 1 down".
function tally(endpoints) {
  return [...groupBy(endpoints, (e) => e.state)].sort(([a], [b]) => rankOf(b) - rankOf(a))
    .map(([word, all]) => `${count(all.length)} ${word}`).join(", ");
}

// census counts the nodes and the endpoints of an upstream, such as "5 nodes, 15 endpoints: 12 up, 3 down".
export function census(endpoints) {
  const nodes = new Set(endpoints.map((e) => e.node || e.address)).size;
  if (!endpoints.length) return "no endpoints";
  if (!endpoints.every((e) => e.node)) return `${plural(endpoints.length, "endpoint")}: ${tally(endpoints)}`;
  return `${plural(nodes, "node")}${nodes < endpoints.length ? `, ${plural(endpoints.length, "endpoint")}` : ""}: ${tally(endpoints)}`;
}
