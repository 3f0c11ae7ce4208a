// Drawing of plots.

import { el, text } from "./dom.js";
import { clock, hourAndMinute } from "./format.js";

const space = "http://www.w3.org/2000/svg";

function svg(tag, attributes) {
  const e = document.createElementNS(space, tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  return e;
}

const round = (v) => Math.round(v * 10) / 10;

// Frame places values in a picture. points is how many fit into its width, and the last one is at the right edge.
class Frame {
  constructor(width, height, points, top) {
    Object.assign(this, { width, height, points, top });
  }

  x(i, length) {
    return round(this.width - (length - 1 - i) * (this.width / (this.points - 1)));
  }

  // runs returns the coordinates of each stretch of known values.
  runs(values) {
    const runs = [[]];
    values.forEach((v, i) => {
      if (v == null) runs.push([]);
      else runs.at(-1).push(`${this.x(i, values.length)} ${round(this.height - 1 - (this.height - 3) * (v / this.top))}`);
    });
    return runs.filter((run) => run.length);
  }

  // line repeats the first point of each run, so that a single value is drawn as a dot.
  line(values) {
    return this.runs(values).map((run) => `M${run[0]}L${run.join("L")}`).join("");
  }

  // band is the area between two series. Without low, it reaches down to zero.
  band(high, low) {
    const lower = this.runs(high.map((v, i) => (v == null ? null : low?.[i] || 0)));
    return this.runs(high).map((run, i) => `M${[...run, ...lower[i].reverse()].join("L")}Z`).join("");
  }
}

const known = (values) => values.filter((v) => v != null);

// ceiling is a round number that is not less than any of the values; base is what a thousand is.
function ceiling(values, min, base = 1000) {
  const largest = Math.max(min, ...known(values));
  const prefix = base ** Math.floor(Math.log(largest) / Math.log(base)), unit = prefix * 10 ** Math.floor(Math.log10(largest / prefix));
  return [1, 1.5, 2, 3, 4, 5, 6, 8, 10].map((f) => f * unit).find((v) => v >= largest * 0.999);
}

// Spark is one line without words, for a table.
export class Spark {
  constructor(points) {
    this.points = points;
    this.path = svg("path", { class: "line first" });
    this.area = svg("path", { class: "area" });
    this.element = svg("svg", { class: "spark", viewBox: "0 0 100 20", preserveAspectRatio: "none", "aria-hidden": "true" });
    this.element.append(this.area, this.path);
  }

  update(values) {
    const frame = new Frame(100, 20, this.points, ceiling(values, 1));
    this.path.setAttribute("d", frame.line(values));
    this.area.setAttribute("d", frame.band(values));
  }
}

const width = 300, height = 56;
const headroom = 1.25; // for the number in the corner

// ticks returns the round local times of a range, each with its position from 0 to 1.
function ticks({ end, length, step, tick }) {
  const every = tick * 1000, shown = (length - step) * 1000, found = [];
  const local = end - new Date(end).getTimezoneOffset() * 60000;
  for (let age = local % every; age <= shown; age += every) found.unshift({ date: new Date(end - age), share: 1 - age / shown });
  return found;
}

// Plot is a figure with a heading, the latest values, and the lines that led there; pointing at it shows others.
export class Plot {
  // There are one or two labels. The series of the second is drawn as a broken line.
  constructor(title, labels, { format, min = 1, base }) {
    Object.assign(this, { title, format, min, base });
    this.series = labels.map((label, i) => {
      const order = i ? "second" : "first", value = el("span", { class: "value" }), peak = el("small", { class: "peak muted" });
      const figure = el("span", { class: `figure ${order}` },
        labels.length > 1 ? el("span", { class: "swatch", "aria-hidden": "true" }) : null,
        value, labels.length > 1 ? el("span", { class: "muted" }, " " + label) : null, peak);
      return { label, value, peak, figure, area: svg("path", { class: `area ${order}` }), path: svg("path", { class: `line ${order}` }), line: [] };
    });
    this.grid = svg("path", { class: "grid" });
    this.cursor = svg("line", { class: "cursor", y1: 0, y2: height, visibility: "hidden" });
    this.svg = svg("svg", { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", role: "img" });
    this.svg.append(this.grid, ...this.series.map((s) => s.area), ...this.series.map((s) => s.path), this.cursor);
    this.top = el("span", { class: "top muted" });
    this.when = el("span", { class: "when muted" });
    this.axis = el("div", { class: "axis muted", "aria-hidden": "true" });
    this.element = el("div", { class: "plot" }, el("h3", {}, title),
      el("div", { class: "figures" }, ...this.series.map((s) => s.figure)),
      el("div", { class: "canvas" }, this.svg, this.top, this.when), this.axis);
    this.svg.addEventListener("pointermove", (e) => this.point(e.offsetX / this.svg.clientWidth));
    this.svg.addEventListener("pointerleave", () => this.point(null));
  }

  // update takes {line, low, high} for each series. low and high are only given if line has means. time is a range with the time of the
  // last value, end, and the seconds between two values, step.
  update(values, time) {
    const points = time.length / time.step;
    this.time = time;
    this.series.forEach((s, i) => {
      for (const name of ["line", "low", "high"]) s[name] = values[i][name]?.slice(-points);
    });
    const top = ceiling(this.series.flatMap((s) => s.high || s.line).map((v) => v && v * headroom), this.min, this.base);
    this.frame = new Frame(width, height, points, top);
    this.series.forEach((s, i) => {
      s.path.setAttribute("d", this.frame.line(s.line));
      s.area.setAttribute("d", s.high || i === 0 ? this.frame.band(s.high || s.line, s.low) : "");
      s.area.classList.toggle("band", Boolean(s.high));
    });
    text(this.top, this.format(top));
    this.svg.setAttribute("aria-label", this.summary());
    this.drawAxis();
    this.show();
  }

  drawAxis() {
    const all = ticks(this.time);
    this.grid.setAttribute("d", all.map((t) => `M${round(t.share * width)} 0V${height}`).join(""));
    this.axis.replaceChildren(...all.filter((t) => t.share > 0.04 && t.share < 0.96).map((t) => { // The others would leave the plot.
      const label = el("span", {}, hourAndMinute(t.date));
      label.style.left = `${100 * t.share}%`;
      return label;
    }));
  }

  summary() {
    const parts = this.series.map((s) => {
      if (!known(s.line).length) return `${s.label}: unknown`;
      const [now, min, max] = [known(s.line).at(-1), Math.min(...known(s.low || s.line)), Math.max(...known(s.high || s.line))].map(this.format);
      return `${s.label}: now ${now}, minimum ${min}, maximum ${max}`;
    });
    return `${this.title}, ${this.time.name}. ${parts.join("; ")}`;
  }

  point(share) {
    this.share = share;
    this.show();
  }

  // show writes the values where the pointer is. Without a pointer, it writes the latest values and the peaks of the whole range.
  show() {
    const length = this.series[0].line.length, pointed = this.share != null && length > 0;
    const age = pointed ? Math.max(0, Math.min(length - 1, Math.round((1 - this.share) * (this.frame.points - 1)))) : 0;
    for (const s of this.series) {
      text(s.value, this.format(s.line.at(-1 - age)));
      const peaks = known(pointed ? [s.high?.at(-1 - age)] : s.high || []);
      text(s.peak, s.high ? `peak ${this.format(peaks.length ? Math.max(...peaks) : null)}` : "");
    }
    this.cursor.setAttribute("visibility", pointed ? "visible" : "hidden");
    for (const name of ["x1", "x2"]) this.cursor.setAttribute(name, this.frame.x(length - 1 - age, length));
    text(this.when, pointed ? clock(new Date(this.time.end - age * this.time.step * 1000)) : "");
  }
}
