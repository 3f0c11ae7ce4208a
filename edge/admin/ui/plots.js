// The section of plots, and the choice of their range.

import { get } from "./api.js";
import { $, text } from "./dom.js";
import { bytes, count, rate, seconds } from "./format.js";
import { History } from "./history.js";
import { Plot } from "./plot.js";

// A range has a length and a distance between the marks of the time axis, both in seconds.
const ranges = {
  recent: { name: "last ten minutes", length: 600, tick: 180 },
  day: { name: "last 24 hours", length: 86400, tick: 6 * 3600 },
};

const dayMaxAge = 30000; // milliseconds

const number = (v) => (v == null ? "–" : count(Math.round(v)));

function clientConnections(h) {
  const all = h.sum("listener", "active"), hooks = h.sum("listener", "active_grpc");
  return all.map((n, i) => n && Math.max(0, n - (hooks.at(i - all.length) || 0)));
}

const sum = (kind, series) => (h) => h.sum(kind, series), max = (kind, series) => (h) => h.max(kind, series);

// Each plot is shown if the edge has that kind of traffic. A series is a label and a function that reads it from a history.
const definitions = [
  { traffic: "streams", title: "Client connections", format: number, min: 10, series: { open: clientConnections } },
  { traffic: "streams", title: "New connections per second", format: rate, series: { served: sum("listener", "served"), refused: sum("listener", "refused") } },
  { traffic: "streams", title: "Traffic per second", format: bytes, min: 1024, base: 1024, series: { in: sum("listener", "bytes_in"), out: sum("listener", "bytes_out") } },
  { traffic: "mqtt", title: "MQTT messages per second", format: rate, series: { in: sum("listener", "messages_in"), out: sum("listener", "messages_out") } },
  { traffic: "mqtt", title: "Time to CONNACK", format: seconds, min: 0.001, series: { median: max("upstream", "answer"), slowest: max("upstream", "slowest") } },
  { traffic: "calls", title: "Hook connections", format: number, min: 10, series: { open: sum("listener", "active_grpc") } },
  { traffic: "calls", title: "Hook calls per second", format: rate, series: { all: sum("upstream", "call_rate"), errors: sum("upstream", "call_errors") } },
  { traffic: "calls", title: "Hook latency", format: seconds, min: 0.001, series: { mean: max("upstream", "call_mean"), p99: max("upstream", "call_p99") } },
];

export class Plots {
  // recent is the history of the last ten minutes. poll makes the page request the state now.
  constructor(recent, poll) {
    this.recent = recent;
    this.range = "recent";
    this.plots = definitions.map((d) => new Plot(d.title, Object.keys(d.series), d));
    for (const button of $("ranges").children) {
      button.onclick = () => {
        this.range = button.value;
        poll();
      };
    }
  }

  // fetch requests the last day while that range is chosen. The response is large and changes slowly, so it is used for a while.
  async fetch() {
    if (this.range !== "day") this.day = null;
    else if (!this.day || Date.now() - this.day.fetched > dayMaxAge) {
      const day = await get("api/v1/history/day");
      this.day = { fetched: Date.now(), line: new History(day.mean), low: new History(day.min), high: new History(day.max) };
    }
  }

  update(s) {
    const protocols = [...s.listeners, ...s.upstreams].map((one) => one.protocol); // that of a listener may be auto
    const traffic = { streams: s.listeners.length > 0, mqtt: protocols.some((p) => p.startsWith("mqtt")), calls: protocols.includes("grpc") };
    $("plots-section").hidden = !traffic.streams;
    const range = this.day ? "day" : "recent", { line, low, high } = this.day || { line: this.recent };
    for (const button of $("ranges").children) button.ariaPressed = button.value === range;
    text($("plots-legend"), this.day ? "Lines are means of five minutes. The shading reaches from the lowest to the highest sample." : "");
    const time = { ...ranges[range], end: line.time, step: line.seconds };
    definitions.forEach((d, i) => {
      const plot = this.plots[i];
      if (!traffic[d.traffic]) plot.element.remove();
      else if (!plot.element.parentNode) $("plots").append(plot.element);
      plot.update(Object.values(d.series).map((read) => ({ line: read(line), low: low && read(low), high: high && read(high) })), time);
    });
  }
}
