// How near the process is to its limits.

import { $ } from "./dom.js";
import { bytes, count } from "./format.js";
import { Table } from "./table.js";

// usage lists what is limited. What the process does not measure is 0, and is left out.
function usage(s) {
  const row = (key, used, limit, format) => (used || limit) && {
    key, used: format(used), limit: limit ? format(limit) : "none", percent: limit ? Math.floor((100 * used) / limit) : null,
  };
  const process = [
    row("memory", s.limits.memory_bytes, s.limits.memory_limit_bytes, bytes),
    row("open files", s.limits.open_files, s.limits.open_files_limit, count),
  ];
  const listeners = s.listeners.filter((l) => l.max_connections)
    .map((l) => row(`connections of listener ${l.name}`, l.active - l.waiting_max_connections, l.max_connections, count));
  return [...process, ...listeners].filter(Boolean);
}

export class Limits {
  constructor() {
    this.table = new Table("Limits", [
      { label: "Resource", kind: "name", value: (r) => r.key },
      { label: "In use", kind: "number", value: (r) => r.used },
      { label: "Limit", kind: "number", value: (r) => r.limit },
      { label: "Used", kind: "number", value: (r) => (r.percent == null ? "–" : r.percent + "%") },
    ]);
    $("limits").append(this.table.element);
  }

  update(s) {
    const rows = usage(s);
    $("limits").hidden = !rows.length;
    this.table.update(rows);
  }
}
