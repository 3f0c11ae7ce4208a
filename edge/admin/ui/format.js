// Formatting of numbers, durations and dates.

export function count(n) {
  return Number(n || 0).toLocaleString("en-US");
}

// rate formats a number per second. null means that it is unknown.
export function rate(v) {
  if (v == null || !isFinite(v)) return "–";
  if (v === 0) return "0";
  if (v < 0.1) return "<0.1";
  if (v < 10) return v.toFixed(1);
  return count(Math.round(v));
}

export function bytes(v) {
  if (v == null || !isFinite(v)) return "–";
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let i = 0;
  while (v >= 1024 && i < units.length - 1) {
    v /= 1024;
    i++;
  }
  return (v >= 100 || i === 0 ? Math.round(v) : v.toFixed(1)) + " " + units[i];
}

export function seconds(v) {
  if (v == null || !isFinite(v) || v === 0) return "–";
  if (v < 0.001) return Math.round(v * 1e6) + " µs";
  if (v < 0.01) return (v * 1e3).toFixed(1) + " ms";
  if (v < 1) return Math.round(v * 1e3) + " ms";
  return v.toFixed(1) + " s";
}

// span is a time in its two largest units.
export function span(s) {
  s = Math.max(0, Math.floor(s));
  const days = Math.floor(s / 86400), hours = Math.floor(s / 3600) % 24, minutes = Math.floor(s / 60) % 60;
  if (days) return `${days} d ${hours} h`;
  if (hours) return `${hours} h ${minutes} min`;
  if (minutes) return `${minutes} min ${s % 60} s`;
  return `${s} s`;
}

export const keepalive = (s) => (s ? `${s}\u00a0s` : "none");

// Dates are written year-month-day and times with 24 hours, whatever the browser's language is, because 03/04 means different days in
// different countries. Both are in the browser's time zone, which the header of the page names.
export const calendarDate = (date) => `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;

export const hourAndMinute = (date) => `${two(date.getHours())}:${two(date.getMinutes())}`;

const timeOfDay = (date) => `${hourAndMinute(date)}:${two(date.getSeconds())}`;

export const dateTime = (date) => `${calendarDate(date)} ${timeOfDay(date)}`;

// clock is dateTime, without the date if it is today's.
export const clock = (date) => (calendarDate(date) === calendarDate(new Date()) ? timeOfDay(date) : dateTime(date));

// zone returns the browser's offset from UTC, such as UTC+05:30.
export function zone(date) {
  const east = -date.getTimezoneOffset(), minutes = Math.abs(east);
  return east ? `UTC${east > 0 ? "+" : "-"}${two(Math.floor(minutes / 60))}:${two(minutes % 60)}` : "UTC";
}

function two(n) {
  return String(n).padStart(2, "0");
}

export function plural(n, one, many) {
  return `${count(n)} ${n === 1 ? one : many || one + "s"}`;
}

export const endpointLabel = (e) => (e.node || e.name ? `${e.node || e.name} (${e.address})` : e.address);

// whyPaused returns the cause of a paused move, with the commands that force and that cancel it.
export const whyPaused = ({ paused, force, cancel }) =>
  [paused, force && `to force the move: ${force}`, cancel && `to cancel the move: ${cancel}`].filter(Boolean).join("; ");
