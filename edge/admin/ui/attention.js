// The edge's list of problems. The edge decides what is a problem, and in which order they come.

import { $, className, el, text } from "./dom.js";
import { count, dateTime, plural, span } from "./format.js";
import { compare, groupBy } from "./table.js";

const firstFew = 3, maxNames = 30;

const severities = { critical: { level: "bad", glyph: "✕" }, warning: { level: "warn", glyph: "▲" } };

// sections has the section of the page for the first word of a subject.
const sections = { listener: "listeners", upstream: "upstreams", endpoint: "upstreams", node: "upstreams", certificate: "certificates", gossip: "members" };

export class Attention {
  constructor() {
    this.items = new Map();
    this.expanded = false;
    $("all-problems").onclick = () => {
      this.expanded = !this.expanded;
      this.update(this.problems, this.now);
    };
  }

  // update takes the field attention of the status.
  update(problems, now) {
    Object.assign(this, { problems, now });
    this.expanded &&= problems.length > 0;
    className($("attention"), problems.length ? `some ${severityOf(problems[0]).level}${this.expanded ? "" : " brief"}` : "none");
    text($("attention-title"), heading(problems));
    this.showItems(problems, now);
    const more = this.items.size > firstFew, button = $("all-problems");
    const clipped = () => [...$("problems").querySelectorAll("li:not([hidden]) > p")].some((p) => p.scrollHeight > p.clientHeight + 1);
    button.hidden = !this.expanded && !more && !clipped();
    button.ariaExpanded = this.expanded;
    text(button, this.expanded ? "Show less" : more ? `Show all ${count(problems.length)}` : "Show more");
  }

  // showItems updates the list in place, so that the focus and selected text stay.
  showItems(problems, now) {
    const before = this.items;
    this.items = new Map();
    byCause(problems).forEach((p, i) => {
      let key = `${p.kind}|${p.subject}|${p.count > 1}`;
      if (this.items.has(key)) key += `|${i}`;
      const item = before.get(key) || new Item(p);
      before.delete(key);
      this.items.set(key, item);
      item.update(p, now);
      item.element.hidden = !this.expanded && i >= firstFew;
    });
    for (const item of before.values()) item.element.remove();
    let at = $("problems").firstChild;
    for (const { element } of this.items.values()) {
      if (element === at) at = at.nextSibling;
      else $("problems").insertBefore(element, at);
    }
  }
}

// overallState returns the text and the level for the page's header. Readiness alone would mislead there: an edge stays ready while all
// its nodes are down, because a load balancer in front would gain nothing by avoiding it. So the header shows the worst problem.
export function overallState({ ready, reason, attention }) {
  if (!ready) return { label: `✕ not ready: ${reason}`, level: "bad" };
  if (!attention.length) return { label: "● ready", level: "ok" };
  const critical = attention.filter((p) => p.severity === "critical");
  const [worst, noun] = critical.length ? [critical, "critical problem"] : [attention, "warning"];
  const { level, glyph } = severityOf(worst[0]);
  return { label: `${glyph} ${plural(worst.length, noun)}`, level };
}

// byCause joins the problems of one kind that have the same remedy and cause, as package problem does for the commands.
function byCause(problems) {
  const groups = groupBy(problems, (p) => (p.cause ? JSON.stringify([p.kind, p.remedy, p.cause]) : p));
  return [...groups.values()].map((same) => (same.length > 1 ? { ...same[0], count: same.length, message: `${names(same)}: ${same[0].cause}` } : same[0]));
}

function names(problems) {
  const all = [...new Set(problems.map((p) => p.name))].sort(compare);
  return all.slice(0, maxNames).join(", ") + (all.length > maxNames ? ` and ${count(all.length - maxNames)} more` : "");
}

const severityOf = (p) => severities[p.severity] || severities.warning;

function heading(problems) {
  if (!problems.length) return "Nothing needs attention";
  return problems.length === 1 ? "1 problem needs attention" : `${count(problems.length)} problems need attention`;
}

// Item is one problem, or several with the same cause. Its kind and its first subject do not change.
class Item {
  constructor({ kind, subject }) {
    this.glyph = el("span", { class: "glyph", role: "img" });
    this.message = el("span");
    this.headline = el("p", {}, this.glyph, this.message);
    this.remedy = el("p", { class: "remedy" });
    this.lasted = el("time");
    this.link = el("a", { href: "#" + (sections[subject.split(" ")[0]] || "events") });
    this.element = el("li", { "data-kind": kind }, this.headline, this.remedy, el("small", {}, this.lasted, " · ", this.link, " · ", el("code", {}, kind)));
  }

  update(p, now) {
    const { level, glyph } = severityOf(p), since = new Date(p.since);
    className(this.headline, `state ${level}`);
    text(this.glyph, glyph);
    this.glyph.ariaLabel = p.severity;
    text(this.message, p.message);
    text(this.link, p.count ? `${count(p.count)} problems` : p.subject);
    text(this.remedy, p.remedy && `Remedy: ${p.remedy}`);
    text(this.lasted, `for ${span((now - since) / 1000)}`);
    this.lasted.dateTime = p.since;
    this.lasted.title = `since ${dateTime(since)}`;
  }
}
