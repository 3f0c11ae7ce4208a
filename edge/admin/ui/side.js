// Events, certificates and gossip members.

import { $, el, state } from "./dom.js";
import { calendarDate, clock, count, span } from "./format.js";
import { Table } from "./table.js";

const maxEvents = 500, maxShown = 150;
const levels = { info: "info", warn: "warn", error: "bad" };

export class Events {
  constructor() {
    this.rows = new Map();
    this.clear();
    this.none = el("li", { class: "muted" }, "Nothing has happened yet.");
    $("warnings").addEventListener("input", () => this.show());
  }

  clear() {
    this.last = 0;
    this.byFirst = new Map();
    this.fresh = true;
    for (const row of this.rows.values()) row.remove(); // another process gives the same numbers to other events
    this.rows.clear();
  }

  // add takes the answer to a request with this.last, and returns its new events.
  add(list) {
    if (list.last_id < this.last) this.clear();
    const first = this.fresh;
    for (const e of list.events) {
      this.byFirst.delete(e.first_id); // it goes to the end
      this.byFirst.set(e.first_id, e);
    }
    while (this.byFirst.size > maxEvents) this.byFirst.delete(this.byFirst.keys().next().value);
    this.last = list.last_id;
    this.fresh = false;
    if (list.events.length || first) this.show();
    return first ? [] : list.events;
  }

  show() {
    const wanted = [...this.byFirst.values()].reverse().filter((e) => !$("warnings").checked || e.level !== "info").slice(0, maxShown);
    const keep = new Set(wanted.map((e) => e.first_id));
    for (const [id, row] of this.rows) if (!keep.has(id)) this.rows.delete(id) && row.remove();
    let at = $("event-list").firstChild;
    for (const e of wanted) {
      let row = this.rows.get(e.first_id);
      if (!row) {
        row = el("li");
        this.rows.set(e.first_id, row);
      }
      if (row === at) at = at.nextSibling;
      else $("event-list").insertBefore(row, at);
      if (row.dataset.id !== String(e.id)) {
        row.dataset.id = e.id;
        row.replaceChildren(...described(e));
      }
    }
    if (wanted.length) this.none.remove();
    else $("event-list").append(this.none);
  }
}

const words = { info: "", warn: "warning", error: "error" };
const marks = { info: "·", warn: "▲", error: "✕" };

const isNode = (attribute) => attribute.name === "node";

// headline begins with the node, if the event has one.
const headline = (e) => [...e.attributes.filter(isNode).map((a) => a.value), e.text].join(": ");

function described(e) {
  const at = new Date(e.time);
  return [
    el("time", { datetime: e.time }, clock(at)),
    el("span", { class: `state ${levels[e.level] || "info"}` }, el("span", { class: "glyph", "aria-hidden": "true" }, marks[e.level] || "·"),
      words[e.level] ? el("span", { class: "unseen" }, words[e.level] + ": ") : null, headline(e)),
    e.count > 1 ? el("span", { class: "times" }, ` ×${count(e.count)} since ${clock(new Date(e.first_time))}`) : "",
    el("span", { class: "why" }, ...e.attributes.filter((a) => !isNode(a)).flatMap((a) => [el("span", { class: "attribute" }, `${a.name} `, el("b", {}, a.value)), " "])),
  ];
}

// spoken is an event as text for screen readers.
export function spoken(e) {
  return [words[e.level] ? words[e.level] + ":" : "", headline(e), ...e.attributes.filter((a) => ["upstream", "endpoint", "listener", "name"].includes(a.name)).map((a) => a.value)].join(" ").trim();
}

const day = 86400;

const urgencies = { urgent: "bad", soon: "warn" };

// expiry is the state of a certificate, which ends with the first one in its chain. The edge decides how urgent that is.
function expiry(c, now) {
  const end = new Date(c.chain_not_after), left = (end - now) / 1000, known = end > 0;
  const until = known && `${end < new Date(c.not_after) ? "its chain is " : ""}valid until ${calendarDate(end)}`;
  const why = [until, c.names.slice(0, 3).join(", ") + (c.names.length > 3 ? ` and ${c.names.length - 3} more` : ""), c.error].filter(Boolean).join("; ");
  if (!known) return { ...state(c.error ? "bad" : "info", c.error ? "not usable" : "unknown", why), left: Infinity };
  const time = left <= 0 ? `expired ${span(-left)} ago` : left < 2 * day ? span(left) : `${Math.floor(left / day)} days`;
  return { ...state(urgencies[c.urgency] || "plain", time, why), left };
}

export class Certificates {
  constructor() {
    this.table = new Table("Certificates", [
      { label: "Certificate", kind: "name", value: (c) => c.file },
      { label: "Expires in", kind: "state", value: (c) => c.expiry },
    ], { stack: true });
    this.none = el("p", { class: "muted" }, "No certificates are in use.");
    $("certificates").append(this.table.element, this.none);
  }

  update(certificates, now) {
    this.none.hidden = certificates.length > 0;
    this.table.element.hidden = !certificates.length;
    this.table.update(certificates.map((c) => ({ ...c, key: c.file, expiry: expiry(c, now) })).sort((a, b) => a.expiry.left - b.expiry.left));
  }
}

function memberState(m) {
  if (m.alive) return state("ok", "alive", m.self ? "this process" : "");
  if (m.stopped) return state("info", "stopped", m.endpoints_in_use ? "its endpoints stay in use while they respond" : "");
  if (m.left) return state("info", "left", "");
  return m.forgotten ? state("info", "forgotten", "") : state("warn", "unreachable", "");
}

export class Members {
  constructor() {
    this.table = new Table("Gossip members", [
      { label: "Member", kind: "name", value: (m) => m.host },
      { label: "Address", kind: "text", value: (m) => m.address },
      { label: "State", kind: "state", value: memberState },
      { label: "Since", kind: "text", value: (m) => m.time },
    ], { stack: true });
    this.none = el("p", { class: "muted" }, "Gossip is not configured.");
    $("members").append(this.table.element, this.none);
  }

  update(members) {
    this.none.hidden = members.length > 0;
    this.table.element.hidden = !members.length;
    this.table.update(members.map((m) => ({ ...m, key: m.name, time: clock(new Date(m.since)) }))
      .sort((a, b) => a.alive - b.alive || a.host.localeCompare(b.host)));
  }
}
