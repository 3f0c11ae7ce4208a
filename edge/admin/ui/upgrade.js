// The latest upgrade, and the container that waits for the next one.

import { $, showState, state } from "./dom.js";
import { count, plural, seconds, span } from "./format.js";

const shown = 86400; // seconds from its end, or until no connection drains any more

// latest returns the upgrade that is shown, or null.
function latest(s, now) {
  const r = s.upgrade;
  if (!r) return null;
  const ago = (now - Date.parse(r.at)) / 1000;
  return r.draining || ago < shown ? { ...r, ago: span(ago) } : null;
}

function described(r) {
  if (r.state === "starting") return state("drain", "Upgrading: the new process is starting");
  if (r.state === "moving") return state("drain", `Moving connections: ${count(r.moved)} of ${count(r.connections)}`, r.explanation && `could not move: ${r.explanation}`);
  const parts = [];
  if (r.moved) parts.push(`${plural(r.moved, "connection")} moved in ${seconds(r.seconds)}`);
  if (r.draining) parts.push(`${parts.length ? count(r.draining) : plural(r.draining, "connection")} draining`);
  const word = `Upgraded ${r.ago} ago${parts.length ? ": " + parts.join(", ") : ""}`;
  return state(r.draining ? "drain" : "ok", word, r.explanation && `could not move: ${r.explanation}`);
}

// showUpgrade shows how the latest upgrade went. One that failed is in the edge's list of problems instead.
export function showUpgrade(s, now) {
  const r = latest(s, now);
  $("upgrade").hidden = !r || r.state === "failed";
  if (!$("upgrade").hidden) showState($("upgrade"), described(r));
}

// showSuccessor names the version that would take over, because a forgotten container gets the clients at the next stop.
export function showSuccessor(s) {
  const next = s.successors?.[0];
  $("successor").hidden = !next;
  if (!next) return;
  const when = "it takes over on mqedge upgrade, or when this one stops";
  showState($("successor"), state("drain", `mqedge ${next.version} is waiting in another container`, when));
}
