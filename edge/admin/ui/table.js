// A table that is updated in place: rows are known by a key, and only what differs is written.

import { className, el, showState, text } from "./dom.js";

// Table takes columns {name, label, kind, sort, value}: kind is name, state, number, text, node or action; value(row)
// is what is shown, sort(row) what the rows are ordered by. With sortable its headings are buttons. A column with when(row) is shown
// only if that is true for some row.
export class Table {
  constructor(caption, columns, { sortable = false, stack = false } = {}) {
    this.columns = columns;
    this.rows = new Map();
    this.by = null;
    this.down = false;
    this.headings = columns.map((c) => this.heading(c, sortable));
    this.body = el("tbody", { role: "rowgroup" });
    // Where rows are stacked they are no table cells any more to some screen readers: the roles say that they are.
    this.table = el("table", { role: "table", class: stack ? "stack" : null },
      el("caption", { class: "unseen" }, caption),
      el("thead", { role: "rowgroup" }, el("tr", { role: "row" }, ...this.headings)), this.body);
    this.scroller = el("div", { class: "scroll" }, this.table);
    this.hint = el("p", { class: "more muted", "aria-hidden": "true", hidden: true });
    this.element = el("div", {}, this.scroller, this.hint);
    const sizes = new ResizeObserver(() => this.showOverflow());
    sizes.observe(this.scroller);
    sizes.observe(this.table);
    this.caption = caption;
  }

  heading(c, sortable) {
    const label = sortable && c.sort ? el("button", { type: "button", class: "sort", onclick: () => this.order(c) }, c.label) : c.label;
    return el("th", { scope: "col", role: "columnheader", class: c.kind }, c.label ? label : el("span", { class: "unseen" }, c.hidden || "Actions"));
  }

  order(c) {
    this.down = this.by === c ? !this.down : c.kind.startsWith("number");
    this.by = c;
    this.columns.forEach((other, i) => {
      if (other === c) this.headings[i].setAttribute("aria-sort", this.down ? "descending" : "ascending");
      else this.headings[i].removeAttribute("aria-sort");
    });
    this.update(this.shown);
  }

  // update shows these rows, each with a key of its own, in this order unless one was asked for.
  update(rows) {
    this.shown = rows;
    rows = this.inOrder(rows);
    const keep = new Set(rows.map((r) => r.key));
    for (const [key, row] of this.rows) {
      if (!keep.has(key)) {
        row.remove();
        this.rows.delete(key);
      }
    }
    const focused = this.body.contains(document.activeElement) ? document.activeElement : null; // moving its row would lose it
    let at = this.body.firstChild;
    for (const r of rows) {
      let row = this.rows.get(r.key);
      if (!row) {
        row = this.newRow();
        this.rows.set(r.key, row);
      }
      if (row === at) at = at.nextSibling;
      else this.body.insertBefore(row, at);
      this.fill(row, r);
    }
    this.hideUnusedColumns(rows);
    if (focused && focused !== document.activeElement) focused.focus({ preventScroll: true });
    this.scroller.classList.toggle("long", rows.length > 25);
  }

  hideUnusedColumns(rows) {
    this.columns.forEach((c, i) => {
      if (!c.when) return;
      const unused = !rows.some(c.when);
      for (const row of this.table.rows) row.children[i].hidden = unused;
    });
  }

  // inOrder sorts the rows if that was asked for. The children of a row stay below it.
  inOrder(rows) {
    const sign = this.down ? -1 : 1;
    const sorted = this.by ? [...rows].sort((a, b) => sign * compare(this.by.sort(a), this.by.sort(b))) : rows;
    return sorted.flatMap((r) => [r, ...this.inOrder(r.children || [])]);
  }

  // showOverflow tells that there is more to see, since phones hide their scroll bars, and lets a keyboard scroll there.
  showOverflow() {
    const s = this.scroller, wide = s.scrollWidth > s.clientWidth + 1, high = s.scrollHeight > s.clientHeight + 1;
    this.hint.hidden = !wide && !high;
    text(this.hint, wide ? "scroll for more columns →" : "scroll for more rows ↓");
    s.classList.toggle("sideways", wide);
    for (const [name, value] of [["tabindex", "0"], ["role", "region"], ["aria-label", this.caption]]) {
      if (wide || high) s.setAttribute(name, value);
      else s.removeAttribute(name);
    }
  }

  newRow() {
    return el("tr", { role: "row" }, ...this.columns.map((c) =>
      c.kind === "name" ? el("th", { scope: "row", role: "rowheader", class: c.kind })
        : el("td", { role: "cell", class: c.kind, "data-label": c.label })));
  }

  fill(row, r) {
    className(row, [r.level && "is-" + r.level, r.role].filter(Boolean).join(" "));
    this.columns.forEach((c, i) => {
      const cell = row.children[i], value = c.value(r, cell);
      switch (c.kind) {
        case "state":
          showState(cell, value);
          break;
        case "node":
        case "action":
          break; // it was put there
        default:
          if (value !== undefined) text(cell, String(value)); // Otherwise the column has filled the cell itself.
      }
    });
  }
}

// actionColumn has a button in each row for which action returns {verb, object, run}. The button stays the same element, so that
// it keeps the focus.
export function actionColumn(action) {
  return { label: "", kind: "action", value: (row, cell) => {
    const a = action(row);
    if (!a) {
      cell.replaceChildren();
      return;
    }
    const button = cell.firstChild || cell.appendChild(el("button", { type: "button", class: "changes" }));
    text(button, a.verb + "…");
    button.ariaLabel = `${a.verb} ${a.object}`;
    button.onclick = a.run;
  } };
}

// groupBy returns a Map of lists, in the order of their first items.
export function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key).push(item);
  }
  return groups;
}

export function compare(a, b) {
  if (typeof a === "number" && typeof b === "number") return a - b;
  return String(a).localeCompare(String(b), "en", { numeric: true });
}
